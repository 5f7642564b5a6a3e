package kafka

import "strings"

// commands builds the Kafka command lines that remedies quote.
type commands struct{ broker string }

// line returns the command line of a Kafka tool.
func (c commands) line(tool, args string) string {
	return tool + " --bootstrap-server " + c.broker + " " + args
}

func (c commands) alter(topic, settings string) string {
	return c.line("kafka-configs.sh", "--alter --entity-type topics --entity-name "+topic+" --add-config "+settings)
}

func (c commands) grant(topic string, operations ...string) string {
	return c.line("kafka-acls.sh", "--add --allow-principal User:NAME --operation "+strings.Join(operations, " --operation ")+" --topic "+topic)
}
