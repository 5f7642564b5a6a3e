// Package ownership decides which messages a sink wrote, so that a repair deletes
// only its own keys.
//
// A [Claim] lists the producers that one saved state has used. It is stored twice.
// The copy in the state is durable before a producer's first message, and needs no
// marker topic. The copy in the broker's identity marker outlasts the state.
//
// Pipelines with the same names share a marker, so a marker holds several [Claims].
// Each pipeline replaces only its own. A claim that a concurrent write has dropped
// returns with the next poll. A new state inherits the claims whose source and topics
// match its own.
package ownership
