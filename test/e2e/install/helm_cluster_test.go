//go:build integration

package install

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/test/bench/verdict"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const releasedValues = `
image: {repository: binlogmq}
secrets: {mysql: password}
config:
  meta: {mysql: {address: mysql, user: binlogmq}}
  destinations:
    - name: shop
      source: {address: mysql, user: binlogmq}
      tables: ["shop.*"]
      sinks:
        - {name: plain, kafka: {brokers: kafka}}
        - {name: mirror, kafka: {brokers: kafka}, mirror: true}
        - {name: disabled, kafka: {brokers: kafka}, mirror: true, auto_repair: false}
        - {name: enabled, kafka: {brokers: kafka}, auto_repair: true}
        - {name: empty, kafka: {brokers: kafka}, auto_repair: {}}
        - {name: small, kafka: {brokers: kafka}, auto_repair: {temp_bytes: 104857600}}
        - {name: large, kafka: {brokers: kafka}, auto_repair: {temp_bytes: 20GiB}}
`

const addedValues = `
cluster: {enabled: true}
tmp: {size: 1.5Gi}
extraVolumes: [{name: ca, configMap: {name: authority}}]
extraVolumeMounts: [{name: ca, mountPath: /etc/ca}]
replicas: 3
admin: {prot: 1}
`

// upgradeToCluster starts with the chart of the last release, whose values lack any newer defaults.
func (c cluster) upgradeToCluster(t *testing.T) {
	const workload, pod = "deployment/old-binlogmq", ".spec.template.spec"
	released, _ := testenv.Release(t, verdict.Baseline)
	values := writeFile(t, t.TempDir()+"/values.yaml", releasedValues)
	run(t, "", c.helm, "install", "old", released+"/deploy/helm/binlogmq", "--values", values, "--set=image.tag=test")
	before := c.effect(t, "old-binlogmq")
	notes := run(t, "", c.helm, "upgrade", "old", chart, "--reuse-values")
	notes += run(t, "", c.helm, "install", "new", chart, "--values", values, "--dry-run=client")
	if after := c.effect(t, "old-binlogmq"); after != before || strings.Contains(notes, "WARNING") {
		t.Errorf("the old values have another effect:\n%s\n%s\n%s", before, after, notes)
	}

	notes = run(t, "", c.helm, "upgrade", "old", chart, "--reuse-values", "--values", writeFile(t, values, addedValues))
	if !strings.Contains(notes, "unknown values: admin.prot, replicas") {
		t.Errorf("no warning in:\n%s", notes)
	}
	for path, want := range map[string]string{
		".containers[0].readinessProbe.httpGet.path":                                    "/rolloutz",
		`.containers[0].env[?(@.name=="BINLOGMQ_POD_IP")].valueFrom.fieldRef.fieldPath`: "status.podIP",
		".containers[0].resources.requests.ephemeral-storage":                           "1536Mi",
		`.containers[0].volumeMounts[?(@.name=="ca")].mountPath`:                        "/etc/ca",
		`.containers[0].env[?(@.name=="BINLOGMQ_TEMP_BYTES")].value`:                    "786432KiB",
		`.volumes[?(@.name=="ca")].configMap.name`:                                      "authority",
		`.volumes[?(@.name=="tmp")].emptyDir.sizeLimit`:                                 "1536Mi",
	} {
		if got := c.get(t, workload, pod+path); got != want {
			t.Errorf("%s is %q, want %q", path, got, want)
		}
	}
	cfg := c.config(t, "old-binlogmq")
	got := cfg.Admin.Advertise
	for _, s := range cfg.Destinations[0].Sinks {
		if s.AutoRepair != nil {
			got += fmt.Sprintf(" %s=%d", s.Name, int64(s.AutoRepair.TempBytes>>20))
		}
	}
	if want := "[fd00::7]:8088 mirror=768 enabled=768 empty=768 small=100 large=768"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// config returns the configuration that the pods of a workload load.
func (c cluster) config(t *testing.T, name string) *config.Config {
	t.Helper()
	text := c.get(t, "configmap/"+name, `.data.config\.yaml`)
	cfg, err := config.Parse([]byte(text), func(name string) (string, bool) { return "fd00::7", name == "BINLOGMQ_POD_IP" })
	must(t, err)
	return cfg
}

// effect returns the spec of a Deployment, with its settings in place of their file's checksum,
// which also changes when the chart stops spelling out a default.
func (c cluster) effect(t *testing.T, name string) string {
	t.Helper()
	settings, err := json.Marshal(c.config(t, name))
	must(t, err)
	checksum := c.get(t, "deployment/"+name, ".spec.template.metadata.annotations.checksum/config")
	return strings.Replace(c.get(t, "deployment/"+name, ".spec"), checksum, string(settings), 1)
}
