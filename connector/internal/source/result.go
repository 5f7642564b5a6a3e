package source

import (
	"strconv"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Result is the rows of a statement.
type Result struct{ r *mysql.Result }

// Columns returns the number of columns. There must be a row.
func (r Result) Columns() int { return r.r.ColumnNumber() }

// Rows returns the number of rows.
func (r Result) Rows() int {
	if r.r == nil || r.r.Resultset == nil {
		return 0
	}
	return r.r.RowNumber()
}

// Text returns a field, "" for NULL.
func (r Result) Text(row, col int) string {
	if col >= r.r.ColumnNumber() {
		return ""
	}
	v, _ := r.r.GetString(row, col)
	return v
}

// Named returns the field of the first of these columns that exists.
func (r Result) Named(row int, names ...string) string {
	for _, n := range names {
		for f, i := range r.r.FieldNames {
			if strings.EqualFold(f, n) {
				return r.Text(row, i)
			}
		}
	}
	return ""
}

// Number returns a field as an unsigned integer, or 0.
func (r Result) Number(row, col int) uint64 {
	n, _ := strconv.ParseUint(r.Text(row, col), 10, 64)
	return n
}

// Owned returns a field as a string that does not keep the result in memory.
func (r Result) Owned(row, col int) string { return strings.Clone(r.Text(row, col)) }

// TableName returns the name in the first two columns of a row. It shares memory as Text does.
func (r Result) TableName(row int) tablename.Name {
	return tablename.Name{Schema: r.Text(row, 0), Table: r.Text(row, 1)}
}
