package binlog

import (
	"bytes"
	"io"
	"os"
	"reflect"
	"testing"

	"github.com/binlogmq/binlogmq/event"
)

func feedAll(t *testing.T, m *Machine, dump []byte) {
	t.Helper()
	defer m.Close()
	events, err := readAll(bytes.NewReader(dump))
	if err != io.EOF {
		t.Fatal(err)
	}
	for i := range events {
		if err := m.Feed(&events[i]); err != nil {
			t.Fatal(err)
		}
	}
}

func TestSkimEqualsScanWithoutStamps(t *testing.T) {
	for _, kind := range []string{"mysql", "mariadb", "mariadb11"} {
		dump, err := os.ReadFile("testdata/record/" + kind + ".stream")
		if err != nil {
			t.Fatal(err)
		}
		scan := func(skim bool) (all []event.Event) {
			keep := func(e *event.Event) error {
				own := *e
				own.Txn = new(*e.Txn)
				own.Txn.Evidence.Began, own.Txn.Evidence.Sum = 0, 0
				all = append(all, own)
				return nil
			}
			feedAll(t, NewMachine(Options{Scan: true, Skim: skim, Emit: keep, Match: func(string, string) bool { return false }}), dump)
			return all
		}
		if got, want := scan(true), scan(false); len(want) == 0 || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: the %d events of a skim differ from the %d of a scan", kind, len(got), len(want))
		}
	}
}
