//go:build integration

package verify

import (
	"regexp"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const (
	plainDebezium = "codec: debezium, debezium: {" + plainRows + "}, "
	textDebezium  = "codec: debezium, debezium: {" + plainRows + `time_formats: {datetime: "yyyy-MM-dd HH:mm:ss"}}, `
)

// newEventPipeline has a table t with a date in its key, and more rows than max_deletes allows.
func newEventPipeline(t *testing.T, dateType string) *pipeline {
	return newPipeline(t, testenv.MySQL(t, "mysql"), inUTC,
		"CREATE TABLE t (id INT, at "+dateType+" NOT NULL, parent INT, other INT, v INT NOT NULL DEFAULT 0, PRIMARY KEY (id, at))",
		"INSERT INTO t (id, at) SELECT n, '2024-07-01 12:00:00' FROM "+numbers(300))
}

// mergeDates makes the consumer of table t read all forms of a date as the same one, like a database sink.
func (p *pipeline) mergeDates(sink string) {
	topic := p.db + "." + sink + ".t"
	c := &tableCopy{rows: map[string]string{}, reasons: map[string]int{}, rowOf: regexp.MustCompile(`"id":\d+`).FindString}
	p.copies[topic] = c
	p.consume(sink, topic, c)
}

// awaitWholeCopy adds a row, so that the consumer of table t must have read all earlier messages.
func (p *pipeline) awaitWholeCopy(sink string) {
	p.t.Helper()
	p.exec("INSERT INTO t (id, at) VALUES (0, '2024-07-01')")
	p.awaitCopy(sink, "t")
}

// awaitOutcome returns the state of a table of the only sink, once no work is due for it.
func (p *pipeline) awaitOutcome(table string) (state admin.TableState) {
	p.t.Helper()
	p.child.Await("the repairs of "+table, patience, func(r *admin.Report) bool {
		for _, state = range r.Destinations[0].Sinks[0].Notes().Tables {
			if state.Table == p.db+"."+table {
				return state.State != admin.TableUnchecked && state.State != admin.TableRepairing
			}
		}
		return false
	})
	return state
}

// I17: after the tombstones of outdated keys, the rows follow.
func TestNewDateFormsOutdateKeys(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ dateType, before, after string }{
		"pattern": {"DATETIME", plainDebezium, textDebezium},
		"zone":    {"TIMESTAMP", mirror, mirror + "time_zone: Europe/London, "}, // the old keys remain well formed
	} {
		t.Run(name, func(t *testing.T) {
			onBothBrokers(t, func(t *testing.T, sink string) {
				if sink == "p" {
					testenv.FullOnly(t)
				}
				p := newEventPipeline(t, c.dateType)
				p.exec("CREATE TABLE same_keys (id INT, day DATE, at "+c.dateType+" NULL, PRIMARY KEY (id, day))", "INSERT INTO same_keys SELECT id, at, at FROM t")
				p.start("snapshot", p.sinkNamed(sink, c.before+quickMirror))
				p.reach(sink, "t", admin.TableEqual, "")
				p.reach(sink, "same_keys", admin.TableEqual, "")

				p.unlogged("DELETE FROM same_keys WHERE id > 150")
				p.reloadSinks(p.sinkNamed(sink, c.after+quickMirror))
				if s := p.awaitOutcome("t"); s.State != admin.TableEqual {
					t.Fatalf("the table with new keys is %s: %s", s.State, s.Reason)
				}
				if s := p.awaitOutcome("same_keys"); !strings.Contains(s.Reason, "150 deletes exceed") {
					t.Errorf("the table whose keys have stayed is %s: %s", s.State, s.Reason)
				}
				p.expect(0, "--strict --tables $DB.t", findings{"t": ""})
				p.mergeDates(sink)
				p.awaitWholeCopy(sink)
			})
		})
	}
}

func TestVerifyRemovesKeysWithEarlierDates(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newEventPipeline(t, "DATETIME")
	p.start("snapshot", p.sinkNamed("k", plainDebezium))
	p.restartWith(p.sinkNamed("k", textDebezium))
	p.control("snapshot start --wait")
	p.expect(1, "", findings{"t": "outdated_key=300"})
	p.expect(0, repairAll, findings{"t": ""})
	p.mergeDates("k")
	p.awaitWholeCopy("k")
}

// No order holds between partitions, so outdated keys wait there, whatever has changed them.
func TestNewDateFormsInSeveralPartitions(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newEventPipeline(t, "DATETIME")
	p.start("snapshot", p.kafka("k", "sequenced", plainDebezium+quickMirror))
	p.reach("k", "t", admin.TableEqual, "")
	p.reloadSinks(p.kafka("k", "sequenced", textDebezium+quickMirror))
	waiting := p.awaitOutcome("t")
	p.expectText(waiting.Reason, "300 keys may be in another partition")
	p.runPrinted(waiting)
	p.reach("k", "t", admin.TableEqual, "")
	p.awaitCopy("k", "t")
}

func TestRunningSinkNamesKeysWithISOText(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"))
	p.start("latest", p.sinkNamed("k", `codec: debezium, time_zone: Asia/Shanghai, `+
		`debezium: {time_formats: {timestamp: "yyyy-MM-dd HH:mm:ss"}, event.converting.failure.handling.mode: warn}`))
	p.exec(inUTC, "CREATE TABLE t (id INT, at TIMESTAMP NOT NULL, other TIMESTAMP NULL, PRIMARY KEY (id, at))",
		"INSERT INTO t VALUES (1, '2024-05-01', '2024-05-01'), (2, '2024-05-01', NULL), (3, 0, NULL)")
	p.catchUp(1)
	const change = "this key column gets ISO 8601 text"
	p.expectText(p.control("status"), "$DB.t.at: "+change, "$DB.t.at: a zero or invalid date", "!$DB.t.other")
	if log := p.child.Log(); strings.Count(log, change) != 1 {
		t.Errorf("want one warning about the key:\n%s", log)
	}
}
