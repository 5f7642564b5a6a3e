// Package topology changes the server behind binlogmq's source address while an
// application writes: switchovers, crashes, restores, Galera and proxies.
//
// The tests need real servers and the integration build tag.
package topology
