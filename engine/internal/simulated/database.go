package simulated

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
	"uuid"

	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
)

// transaction is a committed transaction.
type transaction struct {
	id         int64 // its first version; 0 if it is empty
	changes    []Change
	events     []event.Event // without ordinals and positions
	unreadable bool
	errant     bool

	gtid       event.GTID
	origin     event.Origin
	file       int
	start, end uint64
}

// Database is a source with a binlog. Without GTIDs, each file begins with an empty
// transaction, as it does for the real reader.
type Database struct {
	Tables []string // sorted

	// OnChunk sees each snapshot chunk before it is saved. A chunk has one whole table.
	OnChunk func(snapshot.Request, *snapshot.Chunk)
	// OnFinish sees each request whose end is saved.
	OnFinish func(request string)

	mu          sync.Mutex
	gtids       bool
	server      byte
	resets      uint32
	committed   int64 // the last commit time
	unlogged    event.GTIDSet
	binlog      []transaction
	purged      event.GTIDSet
	executed    event.GTIDSet
	first, last int    // file numbers
	size        uint64 // of the last file
	changes     []Change
	rows        map[RowID]row
	definitions map[string]*event.Table
	contents    map[string][]Change // see Contents
	changed     chan struct{}       // closed at each change
	errants     errants
	hangs       bool // see HoldCommit
	audit       Audit
	delays      delays
}

// NewDatabase returns a database with one row in each table.
func NewDatabase(gtids bool, tables ...string) *Database {
	db := &Database{Tables: tables, gtids: gtids, server: 1, first: 1, rows: map[RowID]row{}, changed: make(chan struct{})}
	db.definitions, db.contents = map[string]*event.Table{}, map[string][]Change{}
	db.audit.pruned = map[int64]bool{}
	db.Rotate()
	for _, table := range tables {
		db.definitions[table] = definition(table, firstColumns)
		db.Commit(false, Statement{Table: table})
	}
	return db
}

func (db *Database) change() func() {
	db.mu.Lock()
	return func() {
		close(db.changed)
		db.changed = make(chan struct{})
		db.mu.Unlock()
	}
}

// Commit applies a transaction. An unreadable one stops a reader, like statement-format DML.
func (db *Database) Commit(unreadable bool, statements ...Statement) []Change {
	defer db.change()()
	t := transaction{id: int64(len(db.changes)) + 1, unreadable: unreadable}
	for _, s := range statements {
		db.apply(&t, s)
	}
	if db.gtids {
		t.gtid = event.GTID{SID: [16]byte{db.server}, Seq: uint64(t.id)}
		db.executed.Add(t.gtid)
	}
	db.committed = max(db.committed+1, time.Now().UnixMicro())
	t.origin = event.Origin{ServerID: uint32(db.server), Commit: db.committed}
	db.log(t)
	return t.changes
}

func (db *Database) log(t transaction) {
	t.file, t.start, t.end = db.last, db.size, db.size+100
	db.size, db.binlog = t.end, append(db.binlog, t)
	db.contents[db.begin(t).ID().String()] = t.changes
}

// Contents returns the changes in a transaction or snapshot chunk, given the text of its
// [event.TxnID]. Those of a chunk have no Transaction.
func (db *Database) Contents(id string) []Change {
	db.mu.Lock()
	defer db.mu.Unlock()
	return db.contents[id]
}

// Before returns the changes that the binlog has before a position.
func (db *Database) Before(at event.Position) (changes []Change) {
	db.mu.Lock()
	defer db.mu.Unlock()
	for _, t := range db.binlog {
		if db.passed(at, t) {
			changes = append(changes, t.changes...)
		}
	}
	return changes
}

// Rows returns the rows that the tables have now.
func (db *Database) Rows(tables []string) (ids []RowID) {
	db.mu.Lock()
	defer db.mu.Unlock()
	for id := range db.rows {
		if slices.Contains(tables, id.Table) {
			ids = append(ids, id)
		}
	}
	return ids
}

// Finds reports whether a position of another server identifies one on this server.
func (db *Database) Finds(at event.Position) bool {
	db.mu.Lock()
	defer db.mu.Unlock()
	if db.gtids {
		return !at.GTIDs.IsEmpty()
	}
	_, found := db.lastRead(at)
	return found
}

// lastRead finds the transaction before a position by its origin.
func (db *Database) lastRead(at event.Position) (transaction, bool) {
	for _, t := range db.binlog {
		if t.id != 0 && t.origin == at.Fingerprint.Last.Origin {
			return t, true
		}
	}
	return transaction{}, false
}

// passed reports whether a position is after t. An offset in another binlog is not.
func (db *Database) passed(at event.Position, t transaction) bool {
	valid := db.gtids || at.ServerUUID == db.uuid() && at.Fingerprint.Created == db.created()
	return valid && !db.isAfter(t, at)
}

// Rotate begins a new binlog file.
func (db *Database) Rotate() {
	defer db.change()()
	if db.last, db.size = db.last+1, 4; !db.gtids {
		db.log(transaction{})
	}
}

// Purge deletes all files but the last.
func (db *Database) Purge() {
	defer db.change()()
	for db.first = db.last; len(db.binlog) > 0 && db.binlog[0].file < db.first; db.binlog = db.binlog[1:] {
		db.purged.Add(db.binlog[0].gtid)
	}
}

// Failover replaces the server by a replica. With reorder, the replica has applied
// the last two transactions in the other order, if they are independent and
// have GTIDs. It lacks the errant ones.
func (db *Database) Failover(reorder bool) {
	defer db.change()()
	db.loseErrant()
	db.replace(reorder)
}

func (db *Database) replace(reorder bool) {
	old := slices.Clone(db.binlog)
	if n := len(old); reorder && db.gtids && n > 1 && !conflict(old[n-2].changes, old[n-1].changes) {
		old[n-2], old[n-1] = old[n-1], old[n-2]
	}
	db.server++
	db.binlog, db.first, db.last, db.size = nil, 1, 1, 4
	for i, t := range old {
		if i == 0 || t.id != 0 || t.errant { // it has one file
			db.log(t)
		}
	}
}

// Restore loads a dump, which with GTIDs is not logged. Without them, it resets the binlog.
func (db *Database) Restore() {
	defer db.change()()
	if db.resets++; db.gtids {
		dump := event.GTID{SID: [16]byte{0, 1}, Seq: uint64(db.resets)}
		db.executed.Add(dump)
		db.purged.Add(dump)
		db.unlogged.Add(dump)
		return
	}
	db.binlog, db.first, db.last, db.size = nil, 1, 1, 4
	db.log(transaction{})
}

// created returns the creation time of the binlog's files.
func (db *Database) created() uint32 {
	if db.gtids {
		return 1
	}
	return 1 + db.resets
}

// begin returns a logged transaction as a reader sees it.
func (db *Database) begin(t transaction) *event.Txn {
	txn := &event.Txn{GTID: t.gtid, File: fileName(t.file), Start: t.start, ServerUUID: db.uuid(), ServerID: t.origin.ServerID, Time: time.Now().UnixMicro(), ByFile: !db.gtids}
	txn.Evidence.Created = db.created()
	if t.id != 0 || t.errant {
		txn.Time, txn.Evidence.Began, txn.Evidence.OriginalTime = t.origin.Commit, 1, true
	}
	txn.Evidence.Harmless = t.errant && t.origin.ServerID == uint32(db.server)
	return txn
}

func (db *Database) advance(at *event.Position, t transaction) {
	at.Advance(&event.Event{File: fileName(t.file), Next: t.end, Txn: db.begin(t)})
}

func conflict(a, b []Change) bool {
	return slices.ContainsFunc(a, func(x Change) bool {
		return slices.ContainsFunc(b, func(y Change) bool { return x.Table == y.Table && (x.Key == y.Key || x.Op == Alter || y.Op == Alter) })
	})
}

func (db *Database) uuid() string { return uuid.UUID{db.server}.String() }

func fileName(number int) string { return fmt.Sprintf("binlog.%06d", number) }

func (db *Database) position(file int, offset uint64, gtids event.GTIDSet) event.Position {
	return event.Position{File: fileName(file), Offset: offset, GTIDs: gtids.Clone(), ServerUUID: db.uuid(), ByFile: !db.gtids,
		Fingerprint: event.Fingerprint{Created: db.created()}}
}

// has reports whether the transactions after a position are in the binlog.
func (db *Database) has(at event.Position) bool {
	if db.gtids {
		return at.GTIDs.ContainsSet(db.purged)
	}
	return int(event.FileNumber(at.File)) >= db.first
}

// after returns the first transaction after a position.
func (db *Database) after(at event.Position) (transaction, bool) {
	for _, t := range db.binlog {
		if db.isAfter(t, at) {
			return t, true
		}
	}
	return transaction{}, false
}

func (db *Database) isAfter(t transaction, at event.Position) bool {
	if db.gtids {
		return !at.GTIDs.Contains(t.gtid)
	}
	file := int(event.FileNumber(at.File))
	return t.file > file || t.file == file && t.start >= at.Offset
}

func (db *Database) selectAll(table string) []row {
	rows := slices.DeleteFunc(slices.Collect(maps.Values(db.rows)), func(r row) bool { return r.Table != table })
	slices.SortFunc(rows, func(a, b row) int { return int(a.Key - b.Key) })
	return rows
}
