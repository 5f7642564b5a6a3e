// Package verify tests the verify command against real servers and brokers. The
// build tag bench adds the check of its memory use.
//
// The tests find and repair differences in every codec. The full tier also fails each broker of a
// cluster. TestServerCosts limits what the servers count for everyday activities.
package verify
