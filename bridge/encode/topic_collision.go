package encode

import (
	"errors"
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Kafka refuses to create crm_eu.orders if crm.eu_orders exists, because its metrics replace each
// dot with an underscore. The sink never renames such a topic by itself. Which of the two is refused
// depends on which came first, and a topic may depend only on its table and the output settings (I5).

// FoldKafkaTopic returns the same text for all names that Kafka treats as one.
func FoldKafkaTopic(topic string) string { return strings.ReplaceAll(topic, ".", "_") }

// CollisionFix returns the advice for a table whose topic collides with another one.
func CollisionFix(table tablename.Name, topic string) string {
	// The checksum also keeps three colliding names apart. With it, 240 characters reach Kafka's limit.
	name := fmt.Sprintf("%.240s_%08x", topic, crc32.ChecksumIEEE([]byte(topic)))
	return fmt.Sprintf("add this as the sink's first entry in routes: {table: %q, topic: %q}", tablefilter.Literal(table), name)
}

// stopAtCollision replaces the general advice of a sink that cannot create a table's topic
// under its name. It returns any other error as it is.
func stopAtCollision(t *event.Table, topic string, err error) error {
	if errcode.Of(err) != errcode.KafkaTopicName {
		return err
	}
	return &StopError{Code: errcode.KafkaTopicName, Table: t.FullName(), Err: errors.New(errcode.Flatten(err).Problem),
		Fix: CollisionFix(t.TableName(), topic)}
}
