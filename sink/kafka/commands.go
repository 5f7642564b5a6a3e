package kafka

import (
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// commands builds the Kafka command lines that remedies quote.
type commands struct {
	broker    string
	principal string // as a shell word
	iam       bool   // Amazon MSK ignores ACLs for IAM roles
}

// line returns the command line of a Kafka tool.
func (c commands) line(tool, args string) string {
	return tool + " --bootstrap-server " + c.broker + " " + args
}

func (c commands) alter(topic, settings string) string {
	return c.line("kafka-configs.sh", "--alter --entity-type topics --entity-name "+topic+" --add-config "+settings)
}

// iamActions are the equivalents of the ACL operations on a topic.
var iamActions = map[string]string{"Create": "CreateTopic", "Read": "ReadData", "Write": "WriteData", "DescribeConfigs": "DescribeTopicDynamicConfiguration"}

func (c commands) grant(topic string, operations ...string) string {
	if !c.iam {
		return c.addACL("--topic "+topic, operations...)
	}
	actions := []string{"DescribeTopic"}
	for _, operation := range operations {
		actions = append(actions, iamActions[operation])
	}
	return allowInIAM("topic "+topic, actions...)
}

func (c commands) grantTransactions(id string) string {
	if c.iam {
		return allowInIAM("transactional ID "+id, "DescribeTransactionalId", "AlterTransactionalId")
	}
	return c.addACL("--transactional-id "+id, "Write", "Describe")
}

func (c commands) grantProducerID() string {
	if c.iam {
		return allowInIAM("the cluster", "WriteDataIdempotently")
	}
	return c.addACL("--cluster", "IdempotentWrite")
}

func (c commands) addACL(resource string, operations ...string) string {
	return c.line("kafka-acls.sh", "--add --allow-principal "+c.principal+" --operation "+strings.Join(operations, " --operation ")+" "+resource)
}

func allowInIAM(resource string, actions ...string) string {
	return "in the role's IAM policy, allow kafka-cluster:" + strings.Join(actions, ", kafka-cluster:") + " on " + resource
}

// partitionsFlag is empty if the broker's default applies.
func (o *Options) partitionsFlag(topic string) string {
	count, _ := o.Topics.PartitionsOf(topic)
	if count <= 0 {
		return ""
	}
	return " --partitions " + strconv.Itoa(int(count))
}

// principal returns the sink's name in ACLs. The broker derives that of a token or
// certificate by its own rules, so the command then asks for a variable.
func (o *Options) principal() string {
	switch {
	case o.SASL != nil && o.SASL.User != "":
		return errcode.ShellWord("User:" + o.SASL.User)
	case o.SASL == nil && (o.TLS == nil || o.TLS.Cert == ""):
		return "User:ANONYMOUS"
	}
	return `"User:${principal:?set it to the subject of the certificate or token}"`
}
