package catalog

import (
	"testing"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/test/testenv/mutate"
)

func TestMutatedForeignKeys(t *testing.T) {
	mutate.Run(t, mutate.New([]string{withForeignKeys}, nil), 2000, func(statement string) error {
		parseForeignKeys(tablename.Name{Schema: "db", Table: "c"}, statement, ddl.Server{})
		return nil
	})
}
