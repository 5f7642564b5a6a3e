// Package source runs statements on a MySQL or MariaDB server and reads its
// settings, binlog files and grants. It hides the differences between versions
// and managed services, and knows nothing about destinations.
package source
