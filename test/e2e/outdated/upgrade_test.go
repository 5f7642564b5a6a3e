//go:build integration

package outdated

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/bench/verdict"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

const (
	release06 = "a501a556"
	release07 = "85b61ea0"
	release08 = "787a52b4"
	release09 = "c59c06bf"
)

// TestRollingUpgrade replaces the nodes of the last release one at a time. Meanwhile, each
// version must understand the notes and digests of the other.
func TestRollingUpgrade(t *testing.T) {
	_, release := testenv.Release(t, verdict.Baseline)
	withEachStore(t, "mysql zookeeper", func(f *fleet) {
		f.a.binary = release
		f.b.binary = release
		f.begin(settings{})

		f.t.Log("upgrading the standby")
		f.b.binary = ""
		f.restart(settings{}, f.b)
		if status := f.run(f.b, "status --json"); !strings.Contains(status, f.a.address) {
			f.t.Errorf("the status lacks the address of the released node:\n%s", status)
		}
		f.reload(tuned, f.b, f.a) // it fails unless both compute the same digest
		f.publish(f.kafka)
		f.reload(masked, f.a, f.b)
		f.expectMask(true)
		f.expectDisagreement(false, f.a, f.b)

		f.t.Log("starting new nodes with other column rules")
		f.start(f.c)
		f.expectStandby(f.c, f.a, inColumns)
		f.c.Stop()
		f.restart(settings{rule: "mask: [email, phone]"}, f.b)
		f.expectDisagreement(true, f.a, f.b)
		f.restart(masked, f.b)
		f.expectDisagreement(false, f.a, f.b)

		f.t.Log("upgrading the owner")
		f.a.Stop()
		f.expectMask(true)
		f.a.binary = ""
		f.start(f.a, f.c)
		f.expectStandby(f.c, f.a, inColumns)
		f.expectMask(true)
		f.expectNoDuplicates()
	})
}

// expectNoDuplicates ignores the rows of snapshots, which may repeat a streamed one.
func (f *fleet) expectNoDuplicates() {
	inserted := map[int]bool{}
	consume.Kafka(f.t, f.kafka.Bootstrap, f.table(), false, func(m workload.Message) {
		var change struct {
			Type string
			Data struct{ ID int }
		}
		if err := json.Unmarshal(m.Value, &change); err != nil {
			f.t.Fatal(err)
		}
		if change.Type != "insert" {
			return
		}
		if inserted[change.Data.ID] {
			f.t.Errorf("row %d was published twice", change.Data.ID)
		}
		inserted[change.Data.ID] = true
	})
}

// TestUpgradeOfAStoppedCluster expects the saved settings of a release to keep an outdated file from running.
func TestUpgradeOfAStoppedCluster(t *testing.T) {
	t.Parallel()
	for _, commit := range testenv.ByTier([]string{verdict.Baseline}, []string{release06, release07, release08, release09, verdict.Baseline}) {
		t.Run(commit, func(t *testing.T) {
			_, release := testenv.Release(t, commit)
			withEachStore(t, "mysql", func(f *fleet) {
				f.a.binary = release
				f.b.binary = release
				f.begin(settings{})
				f.reload(masked, f.a, f.b)
				f.expectMask(true)
				f.b.Stop()
				f.a.Stop()

				f.launch(f.c)
				f.c.awaitRefusal()
				f.a.binary = ""
				f.start(f.a)
				f.expectStandby(f.c, f.a, inColumns)
				f.expectMask(true)
				f.expectNoDuplicates()
			})
		})
	}
}

func TestMaskFromBeforeTheUpgrade(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	f := newFleet(t, "mysql")
	_, f.a.binary = testenv.Release(t, release06)
	f.write(settings{}, f.a, f.c)
	f.start(f.a)
	f.a.awaitOwnership()
	f.restart(masked, f.a)
	f.expectMask(true)
	f.a.binary = ""
	f.restart(masked, f.a)
	f.start(f.c)
	f.expectStandby(f.c, f.a, inColumns)
}

// A harmless edit has replaced the settings of a reload. Only the field "reload" of the saved
// settings then shows that the file from before that reload is outdated.
func TestUpgradeAfterAReloadAndAnEdit(t *testing.T) {
	t.Parallel()
	f := newFleet(t, "mysql")
	_, f.a.binary = testenv.Release(t, testenv.OldOrLast(release08))
	f.write(settings{}, f.a, f.c)
	f.start(f.a)
	f.a.awaitOwnership()
	f.publish(f.kafka)

	renamed := &testenv.KafkaCluster{Bootstrap: []string{strings.Replace(f.kafka.Bootstrap[0], "127.0.0.1", "localhost", 1)}}
	f.reload(settings{kafka: renamed}, f.a)
	f.publish(f.kafka)
	f.restart(settings{kafka: renamed, tuning: tuned.tuning}, f.a)
	f.publish(f.kafka)
	f.a.Stop()

	f.launch(f.c)
	f.c.awaitRefusal()
	f.a.binary = ""
	f.start(f.a)
	f.publish(f.kafka)
}
