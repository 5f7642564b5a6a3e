// Package topology changes the server behind binlogmq's source address while an
// application writes: switchovers, crashes, restores, Galera, Group Replication and proxies.
// It also shares a server with other readers and other applications.
//
// The tests need real servers and the integration build tag.
//
// They also cover stalled replicas, replica IDs, and sessions after a silent loss, which have short
// timeouts in the quick tier. Galera, Group Replication, HAProxy and MySQL Router run only in the
// full tier.
package topology
