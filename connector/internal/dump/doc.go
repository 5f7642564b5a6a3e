// Package dump opens the connections on which a server sends its binlog.
//
// It speaks the replication protocol of MySQL and MariaDB, gives each connection a
// replica identity with which it evicts no other, and scans parts of the binlog without
// decoding rows. A scan shows its progress, and continues after a lost connection. The
// package does not choose a server or judge a position.
package dump
