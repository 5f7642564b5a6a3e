package factory

import (
	"context"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// hasNewTopics reports whether none of a sink's topics has had a message. It is false if that is unknown.
func hasNewTopics(ctx context.Context, broker ownership.Broker, list func(context.Context) ([]string, error)) bool {
	if broker == nil {
		return false
	}
	topics, err := list(ctx)
	if err != nil || len(topics) == 0 {
		return false
	}
	unused, err := ownership.UnusedTopics(ctx, broker, slices.Compact(slices.Sorted(slices.Values(topics))))
	return err == nil && !slices.ContainsFunc(topics, func(topic string) bool { return !unused[topic] })
}

var validName = regexp.MustCompile(`^[A-Za-z0-9][\w-]{0,63}$`)

// renameFix returns the line that gives a new sink an identity of its own. It renames the
// destination only if that has no other sink, which would lose its cursor.
func renameFix(d *config.Destination, s *config.Sink) string {
	suffix := crc32.ChecksumIEEE(fmt.Append(nil, d.Source.Address, d.Tables, s.Tables))
	extended := func(name string) string { return fmt.Sprintf("%.55s_%08x", name, suffix) }
	if len(d.Sinks) > 1 {
		return "give this sink a name of its own: `name: " + extended(s.Name) + "`"
	}
	name := extended(d.Name)
	if !tablefilter.Implicit(d.Tables) {
		database, _ := tablefilter.Spelled(d.Tables[0])
		if database != d.Name && validName.MatchString(database) {
			name = database
		}
	}
	return "give this pipeline a name of its own: `name: " + name + "`"
}
