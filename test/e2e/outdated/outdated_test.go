//go:build integration

package outdated

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const inColumns = "in sinks[k].columns"

// returnWithOldFile starts c, which must not get the destination even when a node leaves.
func (f *fleet) returnWithOldFile(difference string) {
	f.start(f.c)
	f.expectStandby(f.c, f.b, difference)
	f.a.Stop()
	f.b.awaitOwnership()
}

func TestRewrittenFileKeepsMask(t *testing.T) {
	withEachStore(t, "mysql", func(f *fleet) {
		f.begin(settings{})
		f.reload(masked, f.a, f.b)
		f.write(settings{}, f.c)
		f.returnWithOldFile(inColumns)
		f.expectMask(true)

		f.reload(settings{}, f.b, f.c) // a rollback
		f.b.awaitRevealed("email")
		f.c.awaitOwnership()
		f.expectMask(false)
	})
}

func TestUntouchedFileKeepsMask(t *testing.T) {
	testenv.FullOnly(t)
	withEachStore(t, "", func(f *fleet) {
		f.begin(settings{})
		f.reload(masked, f.a, f.b)
		f.returnWithOldFile(inColumns)
		f.expectMask(true)

		f.b.Stop()
		f.c.awaitRefusal()
		f.start(f.a)
		f.expectStandby(f.c, f.a, inColumns)
		f.write(masked, f.c) // needs no reload
		f.c.awaitOwnership()
		f.expectMask(true)
	})
}

func TestRollingRestarts(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for name, advertise := range map[string]bool{"advertised": true, "plain": false} {
		t.Run(name, func(t *testing.T) {
			withEachStore(t, "", func(f *fleet) {
				f.advertise = advertise
				f.begin(settings{})
				f.restart(masked, f.a, f.b)
				f.expectMask(true)
				f.start(f.c)
				f.expectStandby(f.c, f.a, inColumns)

				f.restart(settings{}, f.a) // a rollback
				f.expectMask(true)
				f.restart(settings{}, f.b)
				f.c.awaitOwnership()
				f.expectMask(false)
			})
		})
	}
}

func TestMoveOfBrokers(t *testing.T) {
	testenv.FullOnly(t)
	moved := settings{kafka: testenv.NewKafka(t, 1)}
	withEachStore(t, "", func(f *fleet) {
		f.begin(settings{})
		f.reload(moved, f.a, f.b)
		f.returnWithOldFile("in sinks[k].kafka.brokers")
		f.publish(moved.kafka)

		f.b.Stop()
		f.c.awaitRefusal()
		f.run(f.c, "reload") // all live nodes agree
		f.publish(f.kafka)
	})
}

func TestRemovedDestination(t *testing.T) {
	withEachStore(t, "mysql", func(f *fleet) {
		f.begin(settings{extra: true})
		f.reload(settings{}, f.a, f.b)
		f.start(f.c)
		f.expectStandby(f.c, f.a, "pipeline extra, which a reload has removed")
		f.c.awaitOwnership() // of the other destination
		if status := f.run(f.a, "status --require-healthy"); strings.Contains(status, "extra:") {
			f.t.Errorf("the destination is listed:\n%s", status)
		}

		f.reload(settings{extra: true}, f.a, f.b, f.c)
		f.c.Await("the destination to return", patience, func(r *admin.Report) bool { return r.Destinations[1].Phase == "running" })
	})
}

func TestSettingsThatFailReplaceNothing(t *testing.T) {
	testenv.FullOnly(t)
	withEachStore(t, "", func(f *fleet) {
		f.begin(settings{})
		f.b.Stop()
		f.a.Stop()
		f.write(settings{user: "misspelled"}, f.c)
		f.launch(f.c)
		f.c.Await("the failed login", patience, func(r *admin.Report) bool { return r.Destinations[0].Phase == "failed" })
		f.start(f.a)
		f.a.awaitOwnership()
	})
}

func TestSingleNodeLogsRevealedColumns(t *testing.T) {
	t.Parallel()
	f := newFleet(t, "file")
	f.servesClients = true
	f.write(settings{rule: "include: [id]", extra: true, excluded: "phone"}, f.a)
	f.start(f.a)
	f.expectMask(true)

	f.reload(settings{rule: "hash: [email], hash_secret: a-long-enough-secret", extra: true, excluded: "phone"}, f.a)
	f.a.awaitRevealed("phone")
	f.expectMask(true)

	f.restart(settings{extra: true}, f.a)
	f.a.awaitRevealed("email")
	f.a.awaitRevealed("phone") // to clients
}
