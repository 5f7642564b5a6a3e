package verify

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
)

func TestExplainUnreadable(t *testing.T) {
	v := newEnvironment(&services{cfg: new(config.Config), destination: &config.Destination{Name: "shop"}, sink: &config.Sink{Name: "orders"}})
	for _, c := range []struct {
		name, gtids  string
		read, resume error
		want         []string // parts of the error; none means that verify keeps waiting
	}{
		{"purged", "0-1-7", event.ErrPurged, event.ErrPurged, []string{"[SOURCE_BINLOG_PURGED]", "binlogmq recover --destination shop --sink orders"}},
		{"purged without GTIDs", "", event.ErrPurged, nil, []string{"[SOURCE_BINLOG_PURGED]", "binlog.000001:4"}},
		{"resumable by GTID", "0-1-7", event.ErrPurged, nil, nil},
		{"another failure", "0-1-7", io.ErrUnexpectedEOF, nil, []string{"unexpected EOF"}},
	} {
		gtids, err := event.ParseGTIDSet(c.gtids)
		if err != nil {
			t.Fatal(err)
		}
		check := func(context.Context, event.Position) (bool, error) { return true, c.resume }
		err = v.explainUnreadable(t.Context(), check, event.Position{File: "binlog.000001", Offset: 4, GTIDs: gtids}, c.read)
		if (err == nil) != (c.want == nil) {
			t.Fatalf("%s: %v", c.name, err)
		}
		for _, part := range c.want {
			if !strings.Contains(err.Error(), part) {
				t.Errorf("%s: %q is not in: %v", c.name, part, err)
			}
		}
	}
}
