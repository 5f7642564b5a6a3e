// Package corner runs SQL known to break CDC pipelines through binlogmq and
// checks the output. It covers values, types, transactions, DDL and binlog
// features. The cases are in testdata; see [parse] for their format.
//
// The tests need real servers and the integration build tag.
//
// Random filters are compared with SELECT. "-args -condition-seed N -conditions N" selects them.
package corner
