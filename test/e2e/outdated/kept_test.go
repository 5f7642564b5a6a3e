//go:build integration

package outdated

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/test/testenv"
)

var tuned = settings{tuning: "window: 4MiB, workers: 2, auto_repair: {delay: 5s},"}

// restore restarts each node with a file that is older than every reload, like a backup of cp -p.
func (f *fleet) restore(s settings, nodes ...*node) {
	for _, n := range nodes {
		n.Stop()
		f.write(s, n)
		if err := os.Chtimes(n.file, time.Time{}, time.Now().Add(-time.Hour)); err != nil {
			f.t.Fatal(err)
		}
		f.start(n)
	}
}

// I12: a rolling restart does not stop the stream.
func TestKeptFileWithOtherTuning(t *testing.T) {
	withEachStore(t, "zookeeper", func(f *fleet) {
		f.begin(settings{})
		f.reload(tuned, f.a, f.b)
		f.publish(f.kafka)
		f.restore(settings{}, f.a, f.b)
		f.publish(f.kafka)
	})
}

func TestNodeWithItsOwnSourceAddress(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	f := newFleet(t, "mysql")
	f.begin(settings{})
	f.write(settings{address: strings.Replace(f.db.Addr, "127.0.0.1", "localhost", 1)}, f.c)
	for range 2 { // the second time, the others' settings have replaced its own
		f.start(f.c)
		f.c.awaitOwnership()
		f.publish(f.kafka)
		f.c.Stop()
		f.publish(f.kafka)
	}
}
