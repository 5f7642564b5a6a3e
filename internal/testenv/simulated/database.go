package simulated

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/event"
)

// Schema is the database of all tables.
const Schema = "shop"

// Secret is the value of every row's column "secret".
const Secret = "s3cret"

// Row is one version of a row.
type Row struct {
	Table   string
	Key     int64
	Version int64 // unique, and rising
	Large   bool  // its message exceeds the brokers' limit
}

// Transaction is a committed transaction.
type Transaction struct {
	Rows       []Row
	Unreadable bool // stops a reader, like statement-format DML

	gtid       event.GTID
	origin     event.Origin
	file       int
	start, end uint64
}

// Database is a source with a binlog. Without GTIDs, each file begins with an empty
// transaction, as it does for the real reader.
type Database struct {
	Tables []string // sorted

	mu          sync.Mutex
	gtids       bool
	server      byte
	resets      uint32
	committed   int64 // the last commit time
	unlogged    event.GTIDSet
	binlog      []Transaction
	purged      event.GTIDSet
	executed    event.GTIDSet
	first, last int    // file numbers
	size        uint64 // of the last file
	versions    int64
	rows        map[Row]Row   // by table and key
	changed     chan struct{} // closed at each change
	audit       Audit
}

// NewDatabase returns a database with one row in each table.
func NewDatabase(gtids bool, tables ...string) *Database {
	db := &Database{Tables: tables, gtids: gtids, server: 1, first: 1, rows: map[Row]Row{}, changed: make(chan struct{})}
	db.audit.pruned = map[int64]bool{}
	db.Rotate()
	for _, table := range tables {
		db.Commit(Transaction{Rows: []Row{{Table: table}}})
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

// Commit applies a transaction, and returns its rows with their versions.
func (db *Database) Commit(t Transaction) []Row {
	defer db.change()()
	for i := range t.Rows {
		db.versions++
		row := &t.Rows[i]
		row.Version = db.versions
		db.rows[Row{Table: row.Table, Key: row.Key}] = *row
	}
	if db.gtids {
		t.gtid = event.GTID{SID: [16]byte{db.server}, Seq: uint64(db.versions)}
		db.executed.Add(t.gtid)
	}
	db.committed = max(db.committed+1, time.Now().UnixMicro())
	t.origin = event.Origin{ServerID: uint32(db.server), Commit: db.committed}
	db.log(t)
	return t.Rows
}

func (db *Database) log(t Transaction) {
	t.file, t.start, t.end = db.last, db.size, db.size+100
	db.size, db.binlog = t.end, append(db.binlog, t)
}

// Rotate begins a new binlog file.
func (db *Database) Rotate() {
	defer db.change()()
	if db.last, db.size = db.last+1, 4; !db.gtids {
		db.log(Transaction{})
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
// have GTIDs.
func (db *Database) Failover(reorder bool) {
	defer db.change()()
	old := slices.Clone(db.binlog)
	if n := len(old); reorder && db.gtids && n > 1 && !conflict(old[n-2].Rows, old[n-1].Rows) {
		old[n-2], old[n-1] = old[n-1], old[n-2]
	}
	db.server++
	db.binlog, db.first, db.last, db.size = nil, 1, 1, 4
	for i, t := range old {
		if i == 0 || len(t.Rows) > 0 { // it has one file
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
	db.log(Transaction{})
}

// created returns the creation time of the binlog's files.
func (db *Database) created() uint32 {
	if db.gtids {
		return 1
	}
	return 1 + db.resets
}

// begin returns a logged transaction as a reader sees it.
func (db *Database) begin(t Transaction) *event.Txn {
	txn := &event.Txn{GTID: t.gtid, File: fileName(t.file), Start: t.start, ServerUUID: db.uuid(), ServerID: t.origin.ServerID, Time: time.Now().UnixMicro(), ByFile: !db.gtids}
	if txn.Evidence.Created = db.created(); len(t.Rows) > 0 {
		txn.Time, txn.Evidence.Began, txn.Evidence.OriginalTime = t.origin.Commit, 1, true
	}
	return txn
}

func (db *Database) advance(at *event.Position, t Transaction) {
	at.Advance(&event.Event{File: fileName(t.file), Next: t.end, Txn: db.begin(t)})
}

func conflict(a, b []Row) bool {
	return slices.ContainsFunc(a, func(x Row) bool {
		return slices.ContainsFunc(b, func(y Row) bool { return x.Table == y.Table && x.Key == y.Key })
	})
}

func (db *Database) uuid() string { return event.FormatUUID([16]byte{db.server}) }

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
func (db *Database) after(at event.Position) (Transaction, bool) {
	for _, t := range db.binlog {
		if db.isAfter(t, at) {
			return t, true
		}
	}
	return Transaction{}, false
}

func (db *Database) isAfter(t Transaction, at event.Position) bool {
	if db.gtids {
		return !at.GTIDs.Contains(t.gtid)
	}
	file := int(event.FileNumber(at.File))
	return t.file > file || t.file == file && t.start >= at.Offset
}

func (db *Database) selectAll(table string) []Row {
	rows := slices.DeleteFunc(slices.Collect(maps.Values(db.rows)), func(r Row) bool { return r.Table != table })
	slices.SortFunc(rows, func(a, b Row) int { return int(a.Key - b.Key) })
	return rows
}

// definition returns the columns that every table has.
func definition(name string) *event.Table {
	t := &event.Table{Schema: Schema, Name: name, Key: []int{0}, Columns: []event.Column{
		{Name: "id", Type: 8}, {Name: "version", Type: 8},
		{Name: "secret", Type: 15, Meta: 200, Charset: "utf8mb4"}, {Name: "padding", Type: 15, Meta: 4000, Charset: "utf8mb4"},
	}}
	if err := t.Compile(); err != nil {
		panic(err)
	}
	return t
}

func (r Row) appendImage(dst []byte) []byte {
	dst = binary.LittleEndian.AppendUint64(append(dst, 0), uint64(r.Key))
	dst = binary.LittleEndian.AppendUint64(dst, uint64(r.Version))
	dst = append(append(dst, byte(len(Secret))), Secret...)
	padding := ""
	if r.Large {
		padding = strings.Repeat("x", messageLimit)
	}
	return append(binary.LittleEndian.AppendUint16(dst, uint16(len(padding))), padding...)
}

// Version returns the version of the row in a rows event.
func Version(e *event.Event) int64 { return int64(binary.LittleEndian.Uint64(e.Raw[9:])) }
