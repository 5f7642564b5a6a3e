//go:build integration

package verify

import (
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const (
	wrapsUnsigned   = "bigint.unsigned.handling.mode: long"
	preciseUnsigned = "bigint.unsigned.handling.mode: precise"
	sharesKeys      = "event.converting.failure.handling.mode: warn"
	largestUnsigned = "18446744073709551615"
)

func TestLargeUnsignedStopsTheSink(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t (id BIGINT UNSIGNED PRIMARY KEY, v INT)", "INSERT INTO t VALUES (1, 1)",
		"CREATE TABLE hidden (id INT PRIMARY KEY, token BIGINT UNSIGNED, n BIGINT UNSIGNED)", "INSERT INTO hidden VALUES (1, ~0, 0), (2, 0, ~0)")
	out := t.TempDir()
	sinks := func(precise, wraps, avro, avroTopic string) []string {
		const hides = ", columns: [{table: $DB.hidden, exclude: [token]}], filters: [{table: $DB.hidden, where: id == 1}]"
		return []string{
			p.kafka("precise", "sequenced", "codec: debezium, debezium: {"+precise+"}"+hides),
			fileSink(out, "wraps", "codec: debezium, debezium: {"+wraps+"}"+hides),
			fileSink(out, "compatible", "codec: debezium, compatibility: debezium"),
			fileSink(out, "digits", "codec: debezium, debezium: {schemas.enable: false}"),
			fmt.Sprintf(`{name: avro, topic: "$DB.%s.{table}", kafka: {brokers: %q}, codec: avro, avro: {types: stable, registry: {url: %q}}, debezium: {%s}%s}`,
				avroTopic, testenv.Kafka(t).Bootstrap[0], testenv.SchemaRegistry(t).URL, avro, hides),
		}
	}
	p.start("snapshot", sinks("", "", "", "first")...)
	p.expect(0, "--sink precise "+repairAll, nil)
	p.exec("INSERT INTO t VALUES (" + largestUnsigned + ", 2)")
	for _, sink := range []string{"precise", "wraps"} {
		p.expectText(p.awaitSinkError(sink, "SINK_ENCODE_FAILED"), `column "id"`, preciseUnsigned, wrapsUnsigned)
	}
	p.expectText(p.awaitSinkError("avro", "SINK_ENCODE_FAILED"), preciseUnsigned, "a new topic")
	p.expectText(p.command(1, "", "preview --sink precise --tables $DB.t").stderr, preciseUnsigned)
	p.expectText(published(t, out, "wraps"), `!"id":-1`)
	p.awaitFile(out, "compatible", `"id":-1`)
	p.awaitFile(out, "digits", `"id":`+largestUnsigned)

	p.child.WriteConfig(p.configure("snapshot", sinks(preciseUnsigned, wrapsUnsigned, preciseUnsigned, "second")...))
	p.control("reload")
	p.awaitFile(out, "wraps", `"id":-1`)
	p.catchUp(5)
	p.expectText(p.command(0, "", "preview --sink avro --tables $DB.t").stdout, largestUnsigned)
	p.expect(0, "--sink precise --strict "+repairAll, nil)
	p.expect(0, "--sink avro --strict "+repairAll, nil)
	p.unlogged("DELETE FROM t WHERE v = 2")
	p.expect(1, "--sink avro", findings{"t": "no_row=1"})
	p.expect(0, "--sink avro --strict "+repairAll, nil)
}

func TestInvalidDateInAKeyStopsTheSink(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), inUTC,
		"CREATE TABLE t (d DATE PRIMARY KEY, v INT)", "INSERT INTO t VALUES ('2024-01-00', 1), ('2024-02-00', 2)")
	out := t.TempDir()
	sinks := func(kept, accepted string) []string {
		return []string{
			p.kafka("kept", "sequenced", "mirror: true, "+kept),
			fileSink(out, "accepted", "codec: debezium, debezium: {"+accepted+"}"),
			fileSink(out, "compatible", "codec: debezium, compatibility: debezium"),
		}
	}
	p.child = process.Start(t, p.configure("snapshot", sinks("codec: debezium", "")...))
	for _, sink := range []string{"kept", "accepted"} {
		p.expectText(p.awaitSinkError(sink, "SINK_ENCODE_FAILED"), `column "d"`, "codec: flat", sharesKeys)
	}
	p.awaitFile(out, "compatible", `{"d":0,"v":2}`)

	p.child.WriteConfig(p.configure("snapshot", sinks("codec: flat", sharesKeys)...))
	p.control("reload")
	p.awaitFile(out, "accepted", `{"d":null,"v":2}`)
	p.endsEqual("kept", "t", "1 2")
}

// Rows that the stream has never seen must not reach the topic through a repair.
func TestComparisonsRefuseUnfitValues(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t (id INT PRIMARY KEY, v BIGINT UNSIGNED)", "INSERT INTO t VALUES (1, ~0)")
	p.start("latest", p.kafka("k", "sequenced", "codec: debezium"), p.kafka("mirror", "sequenced", "codec: debezium, "+unauditedMirror))
	p.says(1, "", "--sink k "+repairAll, preciseUnsigned)
	p.child.Await("the mirror's advice", patience, func(r *admin.Report) bool {
		return strings.Contains(fmt.Sprint(r.Destinations[0].Sinks[1].Notes().Tables), preciseUnsigned)
	})
}

func TestZeroDateIsNullInAvro(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), inUTC,
		"CREATE TABLE t (id INT PRIMARY KEY, d DATE NOT NULL, at DATETIME NOT NULL, ts TIMESTAMP NOT NULL)", "INSERT INTO t VALUES (1, 0, '2024-01-00', 0), (2, 0, 0, 0)")
	avro := fmt.Sprintf("codec: avro, avro: {registry: {url: %q}}", testenv.SchemaRegistry(t).URL)
	p.start("snapshot", p.kafka("k", "sequenced", avro), p.kafka("compatible", "sequenced", avro+", compatibility: debezium"))
	p.expectText(p.command(0, "", "preview --sink k").stdout, `"d":null,"at":null,"ts":null`)
	p.expectText(p.command(0, "", "preview --sink compatible").stdout, `!"d":null`)
	p.expect(0, "--strict", nil) // so the topics have the same values
	p.unlogged("DELETE FROM t WHERE id = 2")
	p.expect(0, "--strict "+repairAll, nil)
}

func TestTailStopsAtNoValue(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t (d DATE PRIMARY KEY, n BIGINT UNSIGNED, v INT)")
	file, offset := p.mysql.LogEnd()
	p.exec(inUTC, "SET binlog_row_image = MINIMAL", "INSERT INTO t (d, n) VALUES ('2024-01-00', ~0)")
	url := fmt.Sprintf("mysql://%s:%s@%s/%s", p.mysql.ReplUser, p.mysql.ReplPassword, p.mysql.Addr, p.db)
	for format, want := range map[string]string{"flat": largestUnsigned, "debezium": `"n":"AP//////////"`} {
		cmd := process.Command(t, "tail", url, "--format", format, "--from", fmt.Sprint(file, ":", offset), "--limit", "1")
		p.expectText(cmd.ExpectResult(0).Stdout, want)
	}
}
