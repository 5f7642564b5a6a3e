// Package dump opens the connections on which a server sends its binlog.
//
// It speaks the replication protocol of MySQL and MariaDB, gives each connection a
// replica identity with which it evicts no other, and scans parts of the binlog without
// decoding rows. It does not choose a server or judge a position.
package dump
