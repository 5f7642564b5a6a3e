//go:build integration && bench

package lifecycle

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"
)

// TestSoak repeats the daily tasks under load, with the dashboard's polling,
// and compares resource use in the second and the last quarter of the run.
func TestSoak(t *testing.T) {
	duration, err := time.ParseDuration(cmp.Or(os.Getenv("BINLOGMQ_SOAK_DURATION"), "30m"))
	must(t, err)
	d := deploy(t)
	stopLoad := d.startLoad(heavyLoad)
	d.addOrders()
	var samples []map[string]float64
	for round, end := 0, time.Now().Add(duration); time.Now().Before(end); round++ {
		d.awaitSnapshots()
		d.columns = ""
		d.reload()
		d.maskPhones()
		d.setPassword(fmt.Sprint("secret-", round))
		d.awaitProgress(kafkaSink, pulsarSink)
		d.command("pause", "--sink", "kafka")
		d.awaitProgress(pulsarSink)
		d.command("resume", "--sink", "kafka")
		d.command("snapshot", "start", "--wait")
		for range 15 {
			time.Sleep(2 * time.Second)
			owner, _ := d.owner()
			d.nodes[owner].Get("/api/status")
			samples = append(samples, d.nodes[owner].Metrics())
		}
	}
	stopLoad()
	d.checkTopics()

	quarter := len(samples) / 4
	for _, metric := range []string{"process_resident_memory_bytes", "go_memstats_next_gc_bytes", "go_goroutines", "process_open_fds"} {
		early, late := median(samples[quarter:2*quarter], metric), median(samples[3*quarter:], metric)
		t.Logf("%s: %.0f, then %.0f", metric, early, late)
		if late > early*1.1+2 {
			t.Errorf("%s grew", metric)
		}
	}
}

func median(samples []map[string]float64, metric string) float64 {
	var values []float64
	for _, s := range samples {
		values = append(values, s[metric])
	}
	slices.Sort(values)
	return values[len(values)/2]
}
