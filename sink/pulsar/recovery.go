package pulsar

import (
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// recovery is what the broker reveals about a partition when it is opened.
type recovery struct {
	stored  int64 // messages up to this ID are not sent again
	highest int64 // highest ID that the broker has accepted under the producer name

	emptied   bool // neither the broker nor the topic knows of the confirmed messages
	shortened bool // the topic has only earlier ones

	// noEvidence is set if neither the deduplication state nor the topic shows
	// what is stored. It fails the session if a message may have been in flight.
	noEvidence error
}

// recoverPartition finds out which messages are stored. last is the broker's
// last sequence ID. The caller holds the exclusive producer, so it is final.
func (s *Sink) recoverPartition(ctx context.Context, back backend, where string, prod producer, last int64) (recovery, error) {
	confirmed := s.tracker.partition(where).confirmed.Load()
	r := recovery{stored: confirmed, highest: max(confirmed, last)}
	switch {
	case !s.reliesOnDeduplication(where): // at least once, as configured
		return r, nil
	case last >= confirmed && (last >= 0 || !s.tracker.restoredFrom().expired):
		prod.expect(confirmed)
		return r, nil
	case confirmed >= 0:
		if err := s.retestDeduplication(ctx, back, namespaceOf(where)); err != nil {
			return r, err
		}
	}
	// Idle partitions are read too: the state may have come from a backup.
	tail, err := back.tail(ctx, where)
	switch {
	case isReadDenied(err) || isConsumerLimit(err):
		r.noEvidence = readError(where, err)
	case err != nil:
		return r, readError(where, err)
	case tail >= confirmed:
		r.stored, r.highest = tail, tail
	default:
		r.emptied = true
		r.shortened = tail >= 0
		r.noEvidence = &DeliveryError{Code: errcode.PulsarDeliveryUnknown, Topic: where, Fix: "set a retention longer than your longest outage",
			Err: fmt.Errorf("cannot determine whether messages after sequence %d were stored: %w", confirmed>>subIndexBits, ErrLostMessages)}
	}
	return r, nil
}
