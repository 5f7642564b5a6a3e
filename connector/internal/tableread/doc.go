// Package tableread reads table rows with SELECT and returns them as binlog row
// images. It takes no row locks and writes nothing to the source.
//
// # Terms
//
//   - Watermark: a binlog position whose transactions must have committed before a table is read.
package tableread
