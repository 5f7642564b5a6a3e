package ownership

import (
	"strconv"
	"testing"
	"time"
)

var noon = time.Unix(1_800_000_000, 0)

// start does what a sink does when it starts with a producer.
func start(marker *Claims, c *Claim, producer string) {
	c.MoveTo("cluster")
	c.Inherit(*marker)
	c.Add(Producer{Cluster: "cluster", ID: producer}, PerState)
	*marker = ParseMarker("state-unique-0-0-0-" + marker.With(*c, noon).String())
}

func newClaim(state, source, topics string) *Claim {
	return &Claim{State: state, Source: source, Topics: topics, Rows: source}
}

func TestInheritsOnlyWithTheSameSourceAndTopics(t *testing.T) {
	var marker Claims
	first := newClaim("first", "old address", "t")
	start(&marker, first, "1")
	first.Source = "production"
	start(&marker, first, "2")
	for i, step := range []struct{ source, topics, want string }{
		{"staging", "t", "3"}, {"production", "other", "4"}, {"old address", "t", "5"},
		{"production", "t", "126"}, {"staging", "t", "37"}, {"production", "t", "1268"},
	} {
		c := newClaim(strconv.Itoa(i), step.source, step.topics)
		start(&marker, c, strconv.Itoa(i+3))
		got := ""
		for _, p := range c.Producers {
			got += p.ID
		}
		if got != step.want {
			t.Errorf("%+v: has the producers %s", step, got)
		}
	}
	if len(marker) != 4 {
		t.Errorf("replaced claims remain: %s", marker)
	}
}

func TestRestoredBackupRegainsLaterProducers(t *testing.T) {
	var marker Claims
	c := newClaim("state", "source", "t")
	start(&marker, c, "1")
	backup := *c
	start(&marker, c, "2")
	if own, _ := marker.Attribute(&backup, "cluster", "2", 0, noon); !own {
		t.Error("an outdated copy does not recognize the later producer")
	}
	if start(&marker, &backup, "1"); !backup.Equal(c) {
		t.Errorf("got %+v, want %+v", backup, c)
	}
}

func TestRunsAreBoundedAndBelongToOneCluster(t *testing.T) {
	c := Claim{Cluster: "a"}
	c.Add(Producer{Cluster: "a", ID: "lasting", Since: 5}, PerName)
	for i := range 1000 {
		c.Add(Producer{Cluster: "a", ID: strconv.Itoa(i)}, PerRun)
	}
	if len(c.Runs) != maxRuns || !c.Wrote("a", "0", 0) || !c.Wrote("a", "999", 0) || c.Wrote("b", "0", 0) {
		t.Errorf("runs: %v", c.Runs)
	}
	if c.MoveTo("b"); c.Wrote("b", "999", 5) || c.Wrote("b", "lasting", 5) || !c.Wrote("a", "lasting", 5) || c.Wrote("a", "lasting", 4) {
		t.Errorf("after a move: %+v", c)
	}
}

func TestPeerPublishesOtherRowsAndRenewsItsClaim(t *testing.T) {
	var marker Claims
	shard := newClaim("shard", "other source", "t")
	start(&marker, shard, "1")
	start(&marker, newClaim("former name", "source", "t"), "2")
	isPeer := func(id string, now time.Time) bool {
		_, peer := marker.Attribute(newClaim("own", "source", "t"), "cluster", id, 0, now)
		return peer
	}
	later := noon.Add(inUseFor)
	if !isPeer("1", noon) || isPeer("2", noon) || isPeer("3", noon) || isPeer("1", later) {
		t.Errorf("wrong peers in %s", marker)
	}
	if marker.With(*shard, noon.Add(time.Minute)).String() != marker.String() {
		t.Error("an unchanged claim is written again")
	}
	if marker = marker.With(*shard, later); !isPeer("1", later) {
		t.Error("a running shard is no peer")
	}
}

func FuzzParseMarker(f *testing.F) {
	f.Add(`s-unique-1-2-0-[{"state":"s","cluster":"c","producers":[{"cluster":"c","id":"1"}],"runs":["2"],"seen":3}]`)
	f.Add("s-unique-1-2-[")
	f.Fuzz(func(t *testing.T, value string) {
		marker, c := ParseMarker(value), newClaim("s", "", "")
		start(&marker, c, "1")
		if listed := marker.Of("s"); listed == nil || !listed.Equal(c) || len(c.Runs) > maxRuns {
			t.Errorf("%s does not list %+v", marker, c)
		}
	})
}
