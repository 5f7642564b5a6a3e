// Package grammar gives mutated inputs to the hand-written parsers that have an exported
// entry point, and requires that none hangs or panics. The other parsers have a
// TestMutated function in their own package. See package mutate.
//
// The full tier also tries mutated DDL on real servers, in package connector.
package grammar
