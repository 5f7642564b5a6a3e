// Package recovery decides what must happen before a destination or one of its
// subscriptions can run, and what an operator can choose if it cannot.
//
// It has no I/O and no clock. [Plan] turns the saved state, the settings and facts
// into the next step; package executor performs it and plans again. Every step
// leaves a state from which Plan continues, so a crash needs no other handling.
//
// # Numberings
//
// Ordinals count the captured changes of one server's binlog, with snapshot chunks
// between them. A change of the tables or of the server begins a new numbering,
// with the subscriptions that are ready. All others are detached: they keep their
// position, and hold nobody up (I14). When one returns, it first finishes what it
// had begun in its old numbering. It then joins the current one by counting the
// changes between its position and an attached cursor.
package recovery
