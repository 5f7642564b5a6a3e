// Package scale runs the binary at production sizes: large binlogs, thousands of tables, and a
// slow link whose connections end. It asserts counts and outcomes, never times.
//
// The quick tier has small versions, which count queries, bytes and connections. The large
// ones run in make test-scale, which generates their data once and keeps it in the user's
// cache directory.
//
// make test-scale runs the file from init --mirror, with a mask and the documented grants, on MySQL
// 8.4 and MariaDB 10.11. The source has 2,000 tables with foreign keys in 20 databases, and 200
// binlog files, one of them 1 GiB of small transactions. A proxy adds 80 ms per round trip and cuts
// connections. Files are purged behind the reader, and a table is locked for two minutes. Each step
// limits round trips per table. The cached data takes 4 GB.
//
// SCALE=Cluster takes three nodes with 30 destinations through a rolling upgrade, stops, a new
// mask, a freeze, SIGKILL and two rollouts, with each state store. It replaces processes as a
// Deployment would, without Kubernetes.
//
// TestRestartCost counts the round trips until a restart publishes its first update. Ten times the
// tables and files may cost 1.5 times as many.
package scale
