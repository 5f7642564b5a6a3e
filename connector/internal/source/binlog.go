package source

import (
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
)

// GTIDVariable reads a global variable that holds a GTID set.
func (s *SQLSession) GTIDVariable(ctx context.Context, name string) (event.GTIDSet, error) {
	r, err := s.Query(ctx, "SELECT @@GLOBAL."+name)
	if err != nil || r.Rows() == 0 {
		return event.GTIDSet{}, err
	}
	return event.ParseGTIDSet(r.Text(0, 0))
}

// ShowBinlogStatus runs SHOW MASTER STATUS in this version's spelling.
func (s *SQLSession) ShowBinlogStatus(ctx context.Context, sv *Server) (Result, error) {
	return s.QueryBinlog(ctx, statusSpellings(sv)...)
}

func statusSpellings(sv *Server) []string {
	if !sv.MariaDB && ddl.ParseVersion(sv.Version) >= 80200 {
		return []string{"SHOW BINARY LOG STATUS", "SHOW MASTER STATUS"}
	}
	return []string{"SHOW MASTER STATUS", "SHOW BINLOG STATUS", "SHOW BINARY LOG STATUS"}
}

// BinlogStatus returns the end of the source's binlog and, on MySQL, the transactions executed there.
// While MariaDB's commits hang, it returns the position of a read view, which needs no lock; see [SQLSession.QueryBinlog].
func (s *SQLSession) BinlogStatus(ctx context.Context, sv *Server) (file string, offset uint64, executed string, err error) {
	hang, err := s.Hang(ctx, s.server)
	switch {
	case err != nil:
		return "", 0, "", err
	case hang == nil:
		return s.LoggedStatus(ctx, sv)
	case sv.MariaDB:
		return hang.View.File, hang.View.Offset, "", nil
	}
	return parseStatus(s.queryIfUnlocked(ctx, statusSpellings(sv)))
}

// LoggedStatus is [SQLSession.BinlogStatus] in one statement, for a caller that has just seen commits finish.
func (s *SQLSession) LoggedStatus(ctx context.Context, sv *Server) (file string, offset uint64, executed string, err error) {
	return parseStatus(s.QuerySupported(ctx, statusSpellings(sv)...))
}

func parseStatus(r Result, err error) (file string, offset uint64, executed string, _ error) {
	if err != nil || r.Rows() == 0 {
		return "", 0, "", err
	}
	return r.Text(0, 0), r.Number(0, 1), r.Named(0, "Executed_Gtid_Set"), nil
}

// BinlogFile is one file of the source's binlog.
type BinlogFile struct {
	Name string
	Size uint64
}

// Binlogs lists the binlog files, oldest first.
func (s *SQLSession) Binlogs(ctx context.Context) ([]BinlogFile, error) {
	r, err := s.QueryBinlog(ctx, "SHOW BINARY LOGS")
	if err != nil {
		return nil, err
	}
	var out []BinlogFile
	for i := range r.Rows() {
		out = append(out, BinlogFile{r.Text(i, 0), r.Number(i, 1)})
	}
	return out, nil
}

// ExecutedGTIDs returns the transactions that the server has executed, and the part of
// set that they must contain.
func (s *SQLSession) ExecutedGTIDs(ctx context.Context, sv *Server, set event.GTIDSet) (has, part event.GTIDSet, err error) {
	names := []string{"gtid_executed"}
	if sv.MariaDB {
		// Each domain's last GTID is enough to resume. On a cloned server, only the
		// replica position has it.
		names = []string{"gtid_binlog_state", "gtid_slave_pos"}
		set = set.LastOfDomains()
	}
	for _, name := range names {
		more, err := s.GTIDVariable(ctx, name)
		if err != nil {
			return has, set, err
		}
		has = has.Union(more)
	}
	return has, set, nil
}

// SizeOf returns the size of a binlog file in bytes, or 0 if it is not listed.
func SizeOf(files []BinlogFile, name string) uint64 {
	for _, f := range files {
		if f.Name == name {
			return f.Size
		}
	}
	return 0
}

// MariaGTIDs returns MariaDB's GTID state at a binlog position.
func (s *SQLSession) MariaGTIDs(ctx context.Context, file string, offset uint64) (event.GTIDSet, error) {
	r, err := s.Query(ctx, fmt.Sprintf("SELECT BINLOG_GTID_POS(%s, %d)", Literal(file), offset))
	if err != nil || r.Rows() == 0 {
		return event.GTIDSet{}, err
	}
	return event.ParseGTIDSet(r.Text(0, 0))
}
