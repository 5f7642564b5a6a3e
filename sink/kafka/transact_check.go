package kafka

import (
	"fmt"

	"github.com/segmentio/kafka-go/protocol/findcoordinator"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
	"github.com/segmentio/kafka-go/protocol/metadata"
)

const (
	kafka43, kafka44  = 30, 33 // the first metadata.version of Kafka 4.3, and the last of 4.4
	lostCommitMarkers = "Kafka 4.3 and 4.4 can lose a commit marker while a partition has no leader, which blocks read_committed consumers"
)

// transactions looks at our right to the transactional id.
func (c *checker) transactions() {
	id := c.o.transactionalID()
	var tries attempts
	for {
		res, err := wire.Ask[*findcoordinator.Response](c.ctx, c.admin, &findcoordinator.Request{Key: id, KeyType: coordinatorKey})
		if err == nil && res.ErrorCode == wire.CodeNoError {
			return
		}
		if err == nil {
			err = transactionError(c.commands, "finding the coordinator of", id, res.ErrorCode)
		}
		if again, _ := repeatable(err); !again || tries.n == 9 || tries.wait(c.ctx) != nil { // a fresh broker asks for patience
			c.addError(sink.SeverityError, c.cluster(), err, c.commands.grantTransactions(id))
			return
		}
	}
}

// affectedVersion warns of releases that lose the ends of transactions.
func (c *checker) affectedVersion() {
	if c.level >= kafka43 && c.level <= kafka44 {
		c.warn(c.cluster(), "delivery: transactional on brokers of Kafka 4.3 or 4.4: "+lostCommitMarkers,
			fmt.Sprintf("keep replication factor %d and min.insync.replicas 2 for every topic and watch for KAFKA_TRANSACTION_HANGING, or use delivery: sequenced", safeReplicas))
	}
}

// underReplicated warns of a topic whose partitions can be without a leader when one broker ends. A minISR of 0 is not known, nor are 0 replicas.
func (c *checker) underReplicated(res *metadata.Response, where string, replicas int, minISR int64, remedy string) {
	if replicas < 1 || replicas > 1 && minISR != 1 {
		return
	}
	what := fmt.Sprintf("delivery: transactional with replication factor %d", replicas)
	if minISR > 0 {
		what += fmt.Sprintf(" and min.insync.replicas %d", minISR)
	}
	what += ": one broker can leave a partition without a leader. "
	switch {
	case c.level >= kafka43 && c.level <= kafka44:
		what += "These brokers are Kafka 4.3 or 4.4, which can then lose commit markers"
	case c.level == 0:
		what += lostCommitMarkers + " (the brokers' version is unknown)"
	default:
		what += "One disk failure can lose confirmed transactions"
	}
	c.unreplicated(res, where, what, remedy+"\nor use delivery: sequenced")
}

// cursorPolicy makes sure that the cursor topic keeps the cursor.
func (c *checker) cursorPolicy(name string, conf map[string]string) {
	if name == c.o.cursorTopic() && conf[configCleanup] != "" && conf[configCleanup] != "compact" {
		c.fail(errcode.KafkaCursorTopicInvalid, "topic "+name, fmt.Sprintf("the cursor topic has cleanup.policy=%s, so retention would delete the cursor", conf[configCleanup]),
			c.commands.alter(name, configCleanup+"=compact"))
	}
}
