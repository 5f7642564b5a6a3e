// Package scale runs the binary at production sizes: large binlogs, thousands of tables, and a
// slow link whose connections end. It asserts counts and outcomes, never times.
//
// The quick tier has small versions, which count queries, bytes and connections. The large
// ones run in make test-scale, which generates their data once and keeps it in the user's
// cache directory.
package scale
