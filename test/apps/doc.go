// Package apps installs and migrates real applications under the configuration from
// init --mirror, and requires each topic to end equal to its table. One process reads
// the binlog live, and another reads it afterwards as a backlog. The consumer that
// judges them shares no code with binlogmq's own comparison.
//
// The same consumer judges a small workload under the README's short file.
//
// To add an application, write testdata/NAME/drive.sh; testdata/driver.sh describes
// its environment. A driver may download its application, but the application must
// contact only the test's database.
//
// The workloads are the content and migrations of WordPress 6.1, Wagtail 8.1 and Zabbix 6.0, and
// pt-online-schema-change, pt-archiver and pt-table-checksum under sysbench's writes. They run on
// MySQL 8.0, and the test requires that:
//
//   - Every table equals its topic, and has the state equal. A keyless table has cannot_converge,
//     and must equal the replay of its messages.
//   - Nothing stops, no tool's copy gets a topic, and both processes publish the same changes.
//   - Only a dropped table with rows needs an approval, and the printed command empties its topic.
//
// In the quick tier, TestShortFileKeepsACopy runs the README's file on Kafka and Pulsar, with a
// default retention of seconds. It has a kill, cascades into old rows, TRUNCATE,
// pt-online-schema-change and added tables. A late consumer's copy must equal SELECT, without an
// approval.
package apps
