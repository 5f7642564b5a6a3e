package main

import (
	"bytes"
	"text/template"
)

// settings is what the generated configuration depends on.
type settings struct {
	MySQL, Kafka, PulsarURL, PulsarAdmin string // addresses
	Admin                                string // where binlogmq answers about its health
	Token                                string // of its API and dashboard
	Dir                                  string // of cursors
}

// The README's mirror, on both brokers. Repairs wait one second instead of 30.
var configuration = template.Must(template.New("config").Parse(`# written by make demo
deployment: demo
destinations:
  - name: shop
    source:
      address: {{.MySQL}}
      user: repl
      password: repl
    tables: ["shop.*"]
    sinks:
      - kafka: { brokers: ["{{.Kafka}}"], topics: { partitions: 3 } }
        codec: maxwell
        mirror: true
        auto_repair: { delay: 1s }
      - pulsar: { url: "{{.PulsarURL}}", admin_url: "{{.PulsarAdmin}}", topics: { partitions: 2 } }
        codec: maxwell
        mirror: true
        auto_repair: { delay: 1s }
meta: { file: { directory: "{{.Dir}}" } }
admin: { listen: "{{.Admin}}", token: "{{.Token}}" }
`))

func (s settings) config() ([]byte, error) {
	var b bytes.Buffer
	err := configuration.Execute(&b, s)
	return b.Bytes(), err
}
