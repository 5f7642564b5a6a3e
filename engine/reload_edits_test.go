package engine

import (
	"slices"
	"testing"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/engine/internal/configdiff"
)

func TestEditsStartFromTheFileThatADestinationHasAdopted(t *testing.T) {
	parse := func(keys string) *config.Config {
		cfg, err := config.Parse([]byte(`destinations: [{source: "mysql://u@db/shop", sinks: [{kafka: {brokers: k}, `+keys+`}]}]`), nil)
		must(t, err)
		return cfg
	}
	adopted := parse("codec: flat")
	s := &supervisor{name: "shop"}
	s.settings.Store(&settings{Destination: &adopted.Destinations[0], global: adopted})
	e := new(Engine)
	e.current.Store(parse(""))
	e.supervisorList.Store(&[]*supervisor{s})

	want := []configdiff.Change{{Key: "destinations[shop].sinks[kafka].codec", Old: "flat"}}
	if got := e.edits(parse("")); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
