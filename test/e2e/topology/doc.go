// Package topology changes the server behind binlogmq's source address while an
// application writes: switchovers, crashes, restores, Galera, Group Replication and proxies.
// It also shares a server with other readers and other applications.
//
// The tests need real servers and the integration build tag.
package topology
