package engine_test

import (
	"testing"

	"github.com/binlogmq/binlogmq/engine/internal/simulated"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// TestKnownSchedules repeats minimal schedules that have failed.
func TestKnownSchedules(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	runSchedules(t, map[string]string{
		"crash after a purge, without GTIDs":               "on_lost_position=earliest broker:4 alter:1 purge:3 crash:11 write:0 write:7",
		"kill right after an added table is read":          "gtids=true cluster=true start=snapshot recover:1 write:4 delete:9 tables:4 check:7 tables:3 kill:6",
		"takeover right after an added table is read":      "cluster=true start=snapshot kafka=a recover:5 tables:4 rekey:2 check:6 tables:0 takeover:3",
		"one cursor has only a file, and one only GTIDs":   "gtids=true cluster=true start=snapshot on_lost_position=earliest kafka=a takeover:6 broker:9 wipe:2 recover:4 sink:0 large:0 tables:5 restore:7",
		"a restore removes an unreadable transaction":      "cluster=true broker:10 unreadable:4 restore:2 write:5 unreadable:1 write:2 delete:2",
		"crash while lost cursors are replaced":            "gtids=true start=snapshot on_lost_position=earliest kill:3 sink:8 wipe:10 write:4 crash:11 tables:10 tables:2 restore:3 sink:4 tables:10 recover:2",
		"a sink leaves before it saves an added table":     "cluster=true start=snapshot on_lost_position=earliest tables:7 rewind:0 tables:0 sink:9",
		"detached twice during the first snapshot":         "gtids=true start=snapshot write:4 sink:5 tables:10 tables:3",
		"detached twice during a requested snapshot":       "gtids=true cluster=true hang:4 snapshot:4 tables:1 sink:10 sink:7 tables:3",
		"failover attaches a sink that lacks chunks":       "gtids=true cluster=true standby:7 sink:7 broker:0 snapshot:8 failover:5",
		"returning sink after a table change":              "write:1 sink:1 write:1 write:4 check tables:1 sink:1 write:3 takeover write:6 write:3",
		"absent client after a table change":               "client write:1 write:4 check tables:1 write:3 check client write:3",
		"sink paused before its first run":                 "sink:2 pause:11 write:1 write:4 check tables:1 write:3 pause:2 write:3",
		"standby with settings that never ran":             "cluster=true write standby mask takeover write",
		"corrupt cursor of a removed sink":                 "write sink:1 corrupt:1 write",
		"purged binlog of a paused sink":                   "write pause:1 write:1 purge pause:1 write:2 takeover write:3",
		"the same with on_lost_position":                   "on_lost_position=snapshot write pause:1 write:1 purge write:1 pause:1 write:2 takeover write:3",
		"paused sink during a long snapshot":               "tables:2 pause:1 snapshot:6 check write",
		"added table right after a reload":                 "write:5 tables:5 write:7",
		"failover while switching tables":                  "gtids=true write:2 tables:7 failover:3",
		"failover at the start of a rewind":                "gtids=true sink:2 rewind:8 write:11 failover:11",
		"start of the binlog after a failover":             "gtids=true corrupt:0 failover:2 recover:6 write:9",
		"purge while a transaction is unreadable":          "unreadable:7 purge:2",
		"corrupt cursor of a rewinding sink":               "start=snapshot rewind:6 corrupt:8",
		"unreadable transaction and a paused sink":         "write pause:1 write:1 unreadable write:2 recover write:3",
		"absent client on a server with another order":     "gtids=true cluster=true start=latest on_lost_position=snapshot kafka=a client:6 sink:7 unreadable:3 recover:6 write:8 failover:4",
		"rewind on a server with another order":            "gtids=true rewind:0 write:2 failover:4",
		"failover while reconciling after a skip":          "gtids=true cluster=true broker:1 large:3 write:11 recover:1 recover:11 failover:11",
		"unreadable transactions in another order":         "gtids=true unreadable:4 unreadable:0 check failover:2",
		"sink returns right after a snapshot chunk":        "gtids=true write:7 broker:10 write:6 snapshot:7 sink:10 write:3 broker:3 sink:7 sink:3",
		"catch-up reader passes the ring of a failed sink": "gtids=true cluster=true start=snapshot pause:1 client:6 snapshot:9 pause:0 large:11 write:4 write:7 write:3 client:11 mask:1",
		"failover while a new sink reconciles":             "gtids=true start=snapshot sink:3 write:7 sink:2 sink:6 kill:10 failover:7",
		"reconcile after a change of tables":               "gtids=true cluster=true tables:2 large:11 tables:7",
		"kill and failover without GTIDs":                  "write check write:1 broker:1 write:2 kill failover write:3",
		"three sinks fail on one snapshot":                 "gtids=true start=snapshot large:9 sink:8 large:4",
		"failover without GTIDs after a stop":              "unreadable:6 wait:11 failover:9",
		"absent client after a restore":                    "start=snapshot pause:1 pause:6 write:1 client:7 restore:1",
		"crash while a removed sink's cursor is moved":     "on_lost_position=snapshot mask:9 delete:4 sink:10 rewind:9 tables:11 restore:1 crash:7",
		"rewinding sink after a restore":                   "write:11 broker:1 tables:10 restore:8 crash:10 rewind:6 snapshot:1 write:3",
		"three sinks fail on their own snapshots":          "gtids=true on_lost_position=snapshot sink:5 large:6 sink:11 sink:3 sink:8 sink:9 restore:0",
		"table change after a failover without GTIDs":      "write:1 takeover:8 write:2 broker:7 wait:6 failover:1 takeover:1 tables:11",
		"lost position after a table change":               "gtids=true start=snapshot on_lost_position=earliest broker:5 large:3 sink:2 tables:1 restore:10",
		"corrupt cursor and a loaded dump":                 "gtids=true cluster=true write:9 corrupt:8 client:6 tables:10 sink:10 restore:4 recover:6",
		"added table and a takeover inside a transaction":  "cluster=true write:10 tables:2 write:5 takeover:7",
		"added table and a failover inside a transaction":  "gtids=true write:4 tables:11 failover:11 write:2",
		"large row after a transaction with other tables":  "delete:6 large:0 tables:2",
		"large row in a transaction with other tables":     "large:4 recover check delete:6 tables:2",
		"new settings after a crash during a snapshot":     "start=snapshot standby wait:2 kill standby mask",
		"rewind to a cursor of a former binlog":            "write check pause pause:1 restore write rewind pause",
		"catch-up reader on a server with another order":   "gtids=true purge:4 delete:0 check:3 write:1 corrupt:5 failover:8",
		"sink detached inside a snapshot chunk":            "start=snapshot pause:6 broker:10",
		"broker outage at the start of a replay":           "write check kill broker:6 mask check",
		"client before the very first GTID":                "gtids=true start=snapshot on_lost_position=earliest wipe:0 recover:5 delete:5 crash:1 client:9 failover:9",
		"large row in the replay of a detached sink":       "gtids=true cluster=true corrupt:1 large:10 corrupt:8 large:2 write:9 broker:4 unreadable:9 recover:7 recover:9",
		"large row, then a failover without GTIDs":         "large:3 check:3 failover:6",
		"paused sink that on_lost_position moves":          "gtids=true start=snapshot on_lost_position=snapshot write:7 pause:4 purge:0 check:2",
		"rehearsal of a failover without GTIDs":            "unreadable:9 crash:0 takeover:3 failover:2",
		"graceful stop during a topic lookup":              "gtids=true cluster=true alter:0 mask:0 failover:11",
		"detached sink past an unreadable transaction":     "gtids=true cluster=true pause:9 unreadable:11 large:9 recover:7 write:7 tables:11",
		"skip while reconciling a lost state":              "gtids=true on_lost_position=snapshot mask:6 mask:3 restore:10 large:4 sink:10 rekey:5 wipe:6",
		"reconcile from before the numbering":              "gtids=true on_lost_position=earliest restore:8 write:7 sink:10 wipe:7 sink:8 sink:9 sink:9",
		"sink that catches up from the ring after a purge": "linger broker write purge check",
		"new sink while a failover has lost every cursor":  "start=snapshot restore failover sink:2 recover:11",
		"corrupt cursor while another stops the reader":    "gtids=true purge:1 sink:10 unreadable:8 recover:9 corrupt:0",
		"canceled rewind of a sink that rejoins":           "write:0 broker:4 write:3 corrupt:1 broker:4 broker:4 recover:4 recover:2 failover:8",
		"purge of a rewinding sink's own cursor":           "rewind:9 broker:0 purge:0 unreadable:3",
		"dump while a sink is before the first GTID":       "gtids=true on_lost_position=earliest large:11 corrupt:4 broker:5 recover:5 write:6 sink:8 restore:3 restore:8",
		"return of a sink that a crash kept from moving":   "cluster=true on_lost_position=earliest alter:1 sink:3 tables:2 write:2 sink:3 sink:10 restore:0 pause:0 crash:7 pause:6 write:9",
		"second dump while a sink reconciles a snapshot":   "gtids=true on_lost_position=earliest large:11 corrupt:4 mask:5 broker:5 tables:1 pause:0 recover:5 write:6 sink:8 restore:3 restore:8",
		"table change before a chosen reconciliation":      "gtids=true purge:3 write:2 corrupt:11 corrupt:4 recover:0 tables:5",
		"table added while a crashed sink is paused":       "write check broker write wait:5 kill pause:9 broker tables:2 write:2 write:5 takeover pause",
		"snapshot beside a corrupt cursor":                 "gtids=true cluster=true on_lost_position=snapshot corrupt:0 restore:8",
		"two additions before a sink saves its settings":   "start=snapshot tables:4 tables:3 tables:5",
		"corrupt cursor that had passed retained chunks":   "start=snapshot takeover:2 wait:5 corrupt:0",
		"skip of a large row that was to fill a gap":       "gtids=true start=snapshot on_lost_position=latest restore:3 rewind:1 large:9 restore:4 unreadable:3 tables:2 large:3 wipe:9",
		"skip at a position that a binlog reset reuses":    "start=snapshot on_lost_position=earliest restore:3 unreadable:2 recover:0 restore:1 linger:7 write:5",
		"transaction finished after a later one":           "gtids=true cluster=true delete:11 write:6 grow:8 failover:0 tables:5",
		"numbering begun by a sink that missed a snapshot": "snapshot:10 pause:10 failover:0 snapshot:9 wait:4 pause:6 failover:8",
		"on_lost_position after another sink's choice":     "on_lost_position=earliest large:11 restore:10 write:3",
		"added table on a server with another order":       "gtids=true rekey:4 tables:11 rekey:2 failover:2",
		"purge for one sink, and a loss for the other":     "cluster=true start=snapshot pause:7 failover:10 check:4 large:4 purge:3",
		"purged cursor with an errant transaction":         "gtids=true on_lost_position=earliest errant:7 write:1 corrupt:10 pause:3 recover:9 failover:5 restore:7 tables:5",
		"reconcile fills a gap among statements":           "gtids=true on_lost_position=earliest alter:8 tables:8 alter:1 restore:10 wipe:5",
		"skip after a failover without an errant one":      "gtids=true start=snapshot on_lost_position=earliest errant:0 unreadable:4 write:11 client:6 failover:4",
		"skip of a chunk before a published one":           "gtids=true on_lost_position=snapshot wipe:11 recover:4 large:0 broker:4 delete:9 failover:5",
		"skip that outlasts a reset in another cursor":     "restore recover unreadable recover large check restore recover write write",
		"binlog reset": "write restore write:1 recover write:2",
		"loaded dump":  "gtids=true write restore write:1 recover write:2",
	})
}

// TestExcuseLimits has schedules in which an excuse nearly applies. They kill the mutants
// that a wider excuse would hide.
func TestExcuseLimits(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	runSchedules(t, map[string]string{
		"large row that one sink excludes":        "mask:1 check large check write",
		"sink after an unreadable transaction":    "write check pause:1 unreadable write recover:8 check pause:1 check takeover write",
		"two skips during a pause":                "write check pause:1 unreadable recover unreadable recover write pause:1",
		"skip of one of two large rows":           "check large large:4 recover",
		"purge of a detached sink with a policy":  "on_lost_position=earliest write check pause:1 write tables:1 purge pause:1",
		"purge of a detached sink":                "write check pause:1 write tables:1 purge pause:1",
		"corrupt cursor":                          "write check corrupt:1",
		"errant transaction and a failover":       "gtids=true write errant check failover:1 write check",
		"errant transaction before the start":     "gtids=true start=latest errant write failover:1 write check",
		"errant transactions of an absent sink":   "gtids=true write errant check pause:1 write errant check failover:1 write check pause:1 check",
		"return after the purge of an errant one": "gtids=true write check pause:1 errant check failover:1 write check pause:1 check takeover failover:9 write check",
		"errant transaction during a rewind":      "gtids=true write errant write check rewind:1 failover:1 write check",
		"failover that loses a hanging commit":    "gtids=true write hang check kill failover:1 write check",
		"the same without GTIDs":                  "write check hang linger kill failover:1 write check",
		"hanging commit that the replica has":     "gtids=true write hang snapshot:6 check failover:3 check",
		"crash and failover":                      "gtids=true write check kill failover:1 write",
		"table change long after a crash":         "write kill check tables:1 write",
		"detached sink after a purge":             "write purge pause:1 tables:1 write alter check write check pause:1",
		"reconcile after a rewind":                "gtids=true write purge write:4 check rewind:1 check corrupt:1 recover",
		"lost state":                              "write check pause write wipe",
		"initial snapshot and a restart":          "start=snapshot write:3 check takeover check",
		"snapshot of a table with two rows":       "write:2 check snapshot:6",
		"failover that one cursor cannot follow":  "write purge broker:7 write check failover write",
		"corrupt cursor after several epochs":     "write check mask check mask check write check corrupt recover:8 write",
		"crash before the receipts":               "write check broker rekey:3 alter wait:5 kill broker",
		"added partition during a crash":          "write check broker write:3 rekey:7 delete:2 wait:5 grow kill broker",
	})
}

// A drift record would excuse a loss in these schedules, but without a crash or failover there must be none.
func TestGracefulChangesLoseNothing(t *testing.T) {
	testenv.FullOnlyWithRace(t)
	counts := runSchedules(t, map[string]string{
		"added table right after a reload":                "write:5 tables:5 write:7",
		"added table and a takeover inside a transaction": "cluster=true write:10 tables:2 write:5 takeover:7",
		"added table during a pause":                      "write:7 pause:9 pause:10 tables:2 write:2 write:5 pause pause:1",
	})
	if lost := counts.counts["a change that "+hasDriftRecord]; lost > 0 {
		t.Errorf("%d changes have a drift record in place of a message", lost)
	}
}

// runSchedules runs each schedule on both kinds of broker.
func runSchedules(t *testing.T, schedules map[string]string) *coverage {
	if err := simulated.Prepare(t.Context()); err != nil {
		t.Fatal(err)
	}
	counts := new(coverage)
	for name, text := range schedules {
		t.Run(name, func(t *testing.T) {
			s := parseSchedule(t, text)
			for _, s.kafka = range []string{"", "abc"} {
				if violation := s.run(t, counts); violation != "" {
					t.Fatalf("%s\nBINLOGMQ_SIM_SCHEDULE='%s'", violation, s)
				}
			}
		})
	}
	return counts
}
