package configdiff

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"regexp"
	"strings"
)

// These keys, and all below them, change neither what is published nor where to. The source is
// among them because a position is used only on a server that shares its history (I15).
const (
	harmlessKeys = `source start schema ring detach_after on_lost_position on_table_error statement_format
		snapshot\.(rows_per_second|workers|chunk_bytes|max_pending|added_tables)`
	harmlessSinkKeys = `workers window auto_repair heartbeat\.interval file\.sync
		avro\.registry\.(user|password|oauth|tls|auto_register)
		(kafka|pulsar)\.(tls|compression|topics|\w+_timeout)
		kafka\.(sasl|client_id|batch_bytes|requests_in_flight|commit_interval|max_transaction_bytes)
		pulsar\.(admin_url|token|oauth|producer|batching|watchdog|hold)
		pulsar\.(require_deduplication|deduplication_window|max_producers|max_message_bytes)`
)

var harmless = regexp.MustCompile(`^(` + anyOf(harmlessKeys) + `|sinks\[.*\]\.(` + anyOf(harmlessSinkKeys) + `))\b`)

func anyOf(patterns string) string { return strings.Join(strings.Fields(patterns), "|") }

// Effect hashes the part of a result of [HashKeys] that an old file can harm. It returns "" for nil.
func Effect(keys map[string]string) string {
	if keys == nil {
		return ""
	}
	keys = maps.Clone(keys)
	maps.DeleteFunc(keys, func(key, _ string) bool { return harmless.MatchString(key) })
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, keys))) // fmt sorts maps
}

var columnRuleKey = regexp.MustCompile(`^(sinks\[[^]]*\]\.)?columns\[`)

// ColumnRules hashes the column rules among [SharedSettings], with the check value of their secrets.
func ColumnRules(shared []Change, secrets string) string {
	text := []byte(secrets)
	for _, c := range shared {
		if columnRuleKey.MatchString(c.Key) {
			text = fmt.Appendf(text, "%q", c)
		}
	}
	return fmt.Sprintf("%.8x", sha256.Sum256(text))
}
