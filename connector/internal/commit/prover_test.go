package commit

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/event"
)

// txnSize is the size of each transaction in the model of MySQL.
const txnSize = 100

// mysqlModel is a server without GTIDs whose clients make progress during each statement.
type mysqlModel struct {
	rng               *rand.Rand
	logged, committed int
	ordered, hung     bool
	alwaysPending     int
}

func (m *mysqlModel) query(_ context.Context, sql string) (rows [][]string, _ error) {
	m.logged += m.rng.IntN(3)
	if !m.hung {
		m.committed = max(m.committed, min(m.logged-m.alwaysPending, m.committed+m.rng.IntN(4)))
	}
	switch {
	case strings.Contains(sql, "Ongoing_anonymous"):
		return [][]string{{"", strconv.Itoa(m.logged - m.committed)}}, nil
	case strings.Contains(sql, "binlog_order_commits") && m.ordered:
		return [][]string{{"1"}}, nil
	case strings.Contains(sql, "binlog_order_commits"):
		return [][]string{{"0"}}, nil
	}
	var from int
	if _, err := fmt.Sscanf(sql, "SHOW BINLOG EVENTS IN 'b.1' FROM %d", &from); err != nil {
		return nil, err
	}
	for at := from; at < m.logged*txnSize; at += txnSize {
		rows = append(rows, []string{"b.1", strconv.Itoa(at), "Anonymous_Gtid", "", strconv.Itoa(at + txnSize)})
	}
	return rows, nil
}

var errGaveUp = errors.New("gave up")

func pollOften(_ context.Context, proven func() (bool, error)) error {
	for range 200 {
		if ok, err := proven(); ok || err != nil {
			return err
		}
	}
	return errGaveUp
}

func TestAnonymous(t *testing.T) {
	for seed := range uint64(400) {
		m := &mysqlModel{rng: rand.New(rand.NewPCG(seed, 0)), logged: 10, committed: 5, hung: seed%4 == 0, ordered: seed%4 != 1, alwaysPending: int(seed % 3)}
		p := Prover{Query: m.query, Poll: pollOften}
		err := p.Anonymous(t.Context(), event.Position{File: "b.1", Offset: 10 * txnSize}, nil)
		provable := !m.hung && (m.ordered || m.alwaysPending == 0)
		if (err == nil) != provable || err == nil && m.committed < 10 {
			t.Fatalf("seed %d: %v with %+v", seed, err, m)
		}
	}
}

func TestFailedQuestionIsNoAnswer(t *testing.T) {
	failure := errors.New("lost connection")
	gtids, _ := event.ParseGTIDSet(sidA + ":1")
	for name, sv := range map[string]Server{"GTIDs": {GTIDs: true, Version: 80400}, "files": {Version: 80400}, "MariaDB": {MariaDB: true}} {
		p := Prover{Server: sv, Poll: pollOften, Query: func(context.Context, string) ([][]string, error) { return nil, failure }}
		if err := p.Position(t.Context(), event.Position{File: "b.1", Offset: 4, GTIDs: gtids}, nil); !errors.Is(err, failure) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestMySQL56CountsLoggedGTIDsAsExecuted(t *testing.T) {
	p := Prover{Server: Server{GTIDs: true, Version: 50651}, Query: func(_ context.Context, sql string) ([][]string, error) {
		if strings.Contains(sql, "gtid_owned") {
			return [][]string{{sidA + ":5#12"}}, nil
		}
		return [][]string{{sidA + ":1-5"}}, nil
	}}
	if got, err := p.Committed(t.Context(), event.GTIDSet{}); err != nil || got.String() != sidA+":1-4" {
		t.Errorf("%s, %v", got.String(), err)
	}
}

func TestViews(t *testing.T) {
	var v views
	now := time.Now()
	for i, step := range []struct {
		after   time.Duration
		file    string
		offset  uint64
		groups  uint64
		waiting bool
		want    string
	}{
		{0, "b.1", 100, 1, false, ":0"}, // the transaction that has rotated the binlog may not be waiting yet
		{rotationTime, "b.1", 100, 1, false, "b.1:100"},
		{0, "b.1", 300, 2, true, "b.1:100"}, // a checkpoint event may have passed a waiting transaction
		{time.Hour, "b.1", 300, 2, true, "b.1:100"},
		{0, "b.1", 400, 3, true, "b.1:100"},
		{0, "b.1", 500, 4, true, "b.1:300"},
		{0, "b.1", 900, 9, true, "b.1:500"},
		{0, "b.2", 50, 9, false, "b.1:500"},
		{time.Hour, "b.2", 50, 9, true, "b.1:500"},
		{0, "b.2", 50, 10, false, "b.2:50"},
	} {
		now = now.Add(step.after)
		got := v.add(Progress{View: event.Position{File: step.file, Offset: step.offset}, groups: step.groups, Waiting: step.waiting}, now)
		if text := fmt.Sprintf("%s:%d", got.File, got.Offset); text != step.want || len(v.open) > unacknowledgedGroups {
			t.Errorf("step %d: %s with %d open views, want %s", i, text, len(v.open), step.want)
		}
	}
}
