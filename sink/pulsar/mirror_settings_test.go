package pulsar

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/sink"
)

func TestCommandsAndRetentionOfATopicWithAPast(t *testing.T) {
	const topic, week = "persistent://public/default/t", 7 * 24 * time.Hour
	const all = "set-compaction-threshold compact set-retention"
	for name, c := range map[string]struct {
		threshold, minutes, megabytes int
		eraseWithin                   time.Duration
		commands                      string
		keeps                         time.Duration
	}{
		"Pulsar's defaults":        {0, 0, 0, week, "set-compaction-threshold", 0},
		"a short retention":        {0, 60, -1, week, "set-compaction-threshold", time.Hour},
		"a limited size":           {0, 60, 100, week, "set-compaction-threshold", 0},
		"a long retention":         {0, 7 * 24 * 60, -1, week, all, week},
		"an unlimited retention":   {0, -1, -1, week, all, sink.Forever},
		"that, without a deadline": {0, -1, -1, 0, "", sink.Forever},
		"compacted and retained":   {1, -1, -1, week, "set-retention", sink.Forever},
		"a mirror's own topic":     {1, 0, 0, week, "", sink.Forever},
	} {
		t.Run(name, func(t *testing.T) {
			answers := map[string]string{"partitions": `{"partitions": 0}`, "compactionThreshold": fmt.Sprint(c.threshold),
				"retention": fmt.Sprintf(`{"retentionTimeInMinutes": %d, "retentionSizeInMB": %d}`, c.minutes, c.megabytes)}
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, answers[path.Base(r.URL.Path)]) }))
			defer server.Close()
			s := &Sink{opt: Options{Env: sink.Env{Mirror: true, EraseWithin: c.eraseWithin, Logger: discard}}}
			s.opt.AdminURL = server.URL
			s.admin = newAdmin(&s.opt)
			defer s.admin.close()

			commands, err := s.MirrorCommands(limit(t), []string{topic})
			var verbs []string
			for _, line := range commands[topic] {
				verbs = append(verbs, strings.Fields(line)[2])
			}
			if got := strings.Join(verbs, " "); got != c.commands || err != nil {
				t.Errorf("got %q, want %q: %v", commands, c.commands, err)
			}
			if keeps, err := s.KeepsKeysFor(limit(t), topic); keeps != c.keeps || err != nil {
				t.Errorf("it keeps keys for %v, want %v: %v", keeps, c.keeps, err)
			}
		})
	}
}
