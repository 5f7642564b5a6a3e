// Package cluster lets the nodes of a deployment know and reach each other.
//
// Each node publishes [Notes] through the state store, and reads those of the others in a
// [View]. Notes only guide placement and requests. The lease alone decides who may publish
// and save (I8), so stale or missing notes lose no data.
//
// A [Client] calls the admin server of another node. It sends the admin token only to an
// address that was signed with that token.
//
// A node that is silent for seven seconds makes the cluster unhealthy, until it answers or its
// lease times out. A node on which a destination has failed is the last choice for it, until it can
// reach the source and the brokers again.
//
// # Outdated nodes
//
// Nodes compare the settings that shape messages. With admin.advertise, they also compare the
// brokers, the rows that snapshots select, and which destinations exist. An outdated node adopts
// its updated file within ten seconds. If every running node is outdated, each waits for up to 30
// seconds before it decides by timestamps. After a rolling restart with the old file, the old
// settings start five seconds after the last node with the newer ones has stopped.
package cluster
