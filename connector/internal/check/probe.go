package check

import (
	"context"
	"errors"
	"fmt"

	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

const retryHint = "look for locks and load on the source with SHOW PROCESSLIST, and run check again"

// probe opens tables, and calls visit with each lasting result. It reports how many
// tables have none.
func (k *inspection) probe(ctx context.Context, tables []tablename.Name, visit func(tablename.Name, error)) error {
	unchecked := len(tables)
	var causes []string
	statement := func(n tablename.Name) string { return k.Definitions.ReadProbe(k.sv, n) }
	err := k.s.QueryTables(ctx, tables, statement, func(n tablename.Name, _ source.Result, err error) {
		switch {
		case errors.Is(err, source.ErrNotAsked):
		case source.Locked(err):
			causes = append(causes, n.String()+" is locked by another session")
		case tableread.Transient(err):
			causes = append(causes, fmt.Sprintf("%s (%v)", n, err))
		default:
			unchecked--
			visit(n, err)
		}
	})
	if err != nil {
		return fmt.Errorf("%d of %s not checked: %w", unchecked, countTables(len(tables)), err)
	}
	if unchecked > 0 {
		k.warn(retryHint, "could not check %d of %s: %s", unchecked, countTables(len(tables)), diagnose.Names(causes))
	}
	return nil
}

func countTables(n int) string {
	if n == 1 {
		return "1 table"
	}
	return fmt.Sprintf("%d tables", n)
}
