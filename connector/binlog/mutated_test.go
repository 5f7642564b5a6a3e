package binlog

import (
	"testing"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/sqllex"
	"github.com/binlogmq/binlogmq/test/testenv/mutate"
)

// This covers the classification of statements, the search for their tables, and the redaction of secrets.
func TestMutatedStatements(t *testing.T) {
	examples := mutate.Literals(t, "*_test.go", `(?i)^(/\*.*)?(CREATE|ALTER|DROP|INSERT|UPDATE|DELETE|REPLACE|WITH|LOAD|SELECT|SET|XA|GRANT|ROLLBACK) `)
	modes := []uint64{0, sqllex.ModeAnsiQuotes, sqllex.ModeNoBackslashEscapes}
	mutate.Run(t, mutate.New(examples, mutate.SQLKeywords(t, "*.go")), 5000, func(sql string) error {
		text, mode := []byte(sql), modes[len(sql)%len(modes)]
		classify(text, mode)
		written(text, mode)
		referenced(text, mode)
		changesRows(text, mode)
		mayCallStoredFunction(text, mode)
		redact(text, mode, ddl.Describe(&ddl.Statement{Text: sql, Schema: "d", SQLMode: mode}, ddl.Server{Version: 90700}))
		return nil
	})
}
