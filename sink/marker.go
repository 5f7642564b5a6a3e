package sink

import (
	"context"
	"errors"
)

// ErrMarkerUnavailable means that the broker's ACLs or policies do not allow
// an identity marker. The sink can still publish.
var ErrMarkerUnavailable = errors.New("the broker does not allow an identity marker")

// Marker is a sink that records its identity (deployment, destination and sink
// name) at the broker, outside the messages. A marker without a cursor shows
// that the state was lost.
//
// The methods make one attempt and do not retry. Any goroutine may call them,
// before or after Restore. An error other than ErrMarkerUnavailable is temporary.
type Marker interface {
	Sink

	// ReadMarker returns the value written last, or "" if there is no marker.
	// It creates nothing at the broker.
	ReadMarker(ctx context.Context) (value string, err error)

	// WriteMarker durably replaces the marker. The value has 1 to 64 characters
	// from [0-9a-z-]. The Kafka and Pulsar sinks accept any text.
	WriteMarker(ctx context.Context, value string) error
}
