// Package plans caches a codec's per-table data: escaped names, constant
// fragments and column encodings.
//
// The key is the table pointer, because tables are immutable and a new
// definition creates a new table. To stay bounded under repeated schema
// changes, the cache has two halves and drops the older when the newer
// is full.
package plans
