// Package cluster lets the nodes of a deployment know and reach each other.
//
// Each node publishes [Notes] through the state store, and reads those of the others in a
// [View]. Notes only guide placement and requests. The lease alone decides who may publish
// and save (I8), so stale or missing notes lose no data.
//
// A [Client] calls the admin server of another node. It sends the admin token only to an
// address that was signed with that token.
package cluster
