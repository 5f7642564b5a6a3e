// Package source runs statements on a MySQL or MariaDB server and reads its
// settings, binlog files and grants. It hides the differences between versions
// and managed services, and knows nothing about destinations.
//
// A server may never learn that its client has gone, so every session ends by itself: lifetime.go
// has the timeouts, and the pings that keep a live session open. Scans and binlog connections
// need long timeouts, so an [Owner] ends those that it or its predecessors have left.
package source
