//go:build integration

package verify

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const wholeQueries = "codec: maxwell, maxwell: {output_row_query: true, row_query_max_length: 0}"

func TestBulkInsertGoesWithoutItsStatement(t *testing.T) {
	t.Parallel()
	const rows, small = 2000, "INSERT INTO t VALUES (0, '')"
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t (id INT PRIMARY KEY, v TEXT)")
	out := t.TempDir()
	policies := []string{"stop", "stub"}
	var sinks, values []string
	for _, policy := range policies {
		sinks = append(sinks, fileSink(out, policy, wholeQueries+", max_message_bytes: 100000, oversize: "+policy))
	}
	for id := range rows {
		values = append(values, fmt.Sprintf("(%d, '%0600d')", id+1, 0))
	}
	p.start("latest", sinks...)
	p.exec(logQueries, "INSERT INTO t VALUES "+strings.Join(values, ","), small)
	p.catchUp(len(sinks))
	p.child.Stop()
	for _, policy := range policies {
		expectQueries(t, out, policy, len(small), append(make([]string, rows), small))
	}
	if n := strings.Count(p.child.Log(), "left out the SQL statement"); n != len(sinks) {
		t.Errorf("%d warnings, want one from each sink", n)
	}
}

func TestBrokerRejectsARowWithItsStatement(t *testing.T) {
	onBothBrokers(t, func(t *testing.T, name string) {
		if name == "k" {
			testenv.FullOnly(t)
		}
		p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t (id INT PRIMARY KEY)")
		other := fileSink(t.TempDir(), "other", "codec: maxwell")
		p.start("latest", p.sinkNamed(name, wholeQueries), other)
		var incompressible strings.Builder
		for incompressible.Len() < 10<<20 {
			incompressible.WriteString(rand.Text())
		}
		p.exec(logQueries, "INSERT INTO t VALUES (1)", "INSERT INTO t /* "+incompressible.String()+" */ VALUES (2)", "INSERT INTO t VALUES (3)")
		p.awaitSinkError(name, "row_query_max_length")
		p.reloadSinks(p.sinkNamed(name, maxwellQueries), other)
		p.child.Await("the sink to resume", patience, (*admin.Report).Healthy)
		p.catchUp(2)
		process.Eventually(t, "three messages", patience, func() bool { return p.copyOf(name, "t").repairs("") == 3 })
	})
}

// MySQL logs the character set of a routine's creator if the routine makes a transaction's first write.
func TestStatementAfterARoutineOfAnotherCharset(t *testing.T) {
	t.Parallel()
	const inRoutine, inUTF8 = "INSERT INTO t VALUES ('')", "INSERT INTO t VALUES ('Müller')"
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t (v TEXT)", "SET NAMES latin1", "CREATE PROCEDURE r() "+inRoutine)
	out := t.TempDir()
	p.start("latest", fileSink(out, "f", maxwellQueries))
	p.exec(logQueries, "SET NAMES utf8mb4", "BEGIN", "CALL r()", inUTF8, "COMMIT")
	p.exec(logQueries, "SET NAMES latin1", "INSERT INTO t VALUES ('M\xfcller')", "SET NAMES utf8mb4")
	p.catchUp(1)
	expectQueries(t, out, "f", len(inUTF8), []string{inRoutine, inUTF8, inUTF8})
}
