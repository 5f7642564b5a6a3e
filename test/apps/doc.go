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
package apps
