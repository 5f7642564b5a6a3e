//go:build integration

package topology

import (
	"errors"
	"testing"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
)

// In another binlog, the saved offset of a transaction usually is inside an event. The
// server then refuses the dump or sends garbage, depending on the bytes there.
func TestFingerprintInsideAnEvent(t *testing.T) {
	eachFlavor(t, "files", "mariadb", func(t *testing.T, f flavor) {
		db := f.start(t)
		createTable(db)
		d := &deployment{t: t}
		// At one offset, the timestamp's low byte is read as the event type. If that is the
		// type of a GTID event, the server's refusal proves nothing; see noEventThere.
		db.Exec("SET timestamp = 1700000002")
		d.insert(db, 1)
		source, err := connector.New(connector.Options{Destination: "shop", Addresses: []string{db.Addr}, User: "repl", Password: "repl"})
		if err != nil {
			t.Fatal(err)
		}
		end, err := source.End(t.Context())
		if end = source.Fingerprint(t.Context(), end); err != nil || end.Fingerprint.Last.IsZero() {
			t.Fatalf("no fingerprint: %v", err)
		}
		d.insert(db, 100)
		for shift := range uint64(100) {
			at := end
			at.Fingerprint.Last.Start += shift
			if _, err := source.CheckPosition(t.Context(), at); errors.Is(err, event.ErrNoPosition) != (shift > 0) || shift == 0 && err != nil {
				t.Errorf("%d bytes into the transaction: %v", shift, err)
			}
		}
	})
}
