package check

import (
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/binlogmq/binlogmq/config"
)

func TestRegistryRateLimitIsWaitedOut(t *testing.T) {
	var requests, lookups atomic.Int64
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		switch {
		case requests.Add(1)%2 == 1:
			http.Error(w, `{"error_code":42901,"message":"slow down"}`, http.StatusTooManyRequests)
		case q.Method == http.MethodGet:
			_, _ = io.WriteString(w, "[]")
		default:
			lookups.Add(1)
			_, _ = io.WriteString(w, `{"id":1}`)
		}
	}))
	defer registry.Close()
	cfg, err := config.Parse([]byte(`destinations: [{name: shop, source: {address: db, user: u}, sinks: [{name: out, kafka: {brokers: k}, codec: avro, avro: {registry: {url: "`+registry.URL+`"}}}]}]`), nil)
	if err != nil {
		t.Fatal(err)
	}
	tables := make([]placedTable, 3)
	for i := range tables {
		tables[i].Topic = "topic"
		tables[i].Schemas.Value.Definition = `"string"`
	}
	c := &checker{cfg: cfg}
	newSinkCheck(c, &cfg.Destinations[0], &cfg.Destinations[0].Sinks[0]).schemas(t.Context(), tables)
	if len(c.findings) != 1 || c.findings[0].Severity != SeverityInfo || lookups.Load() != 3 {
		t.Errorf("after %d lookups: %+v", lookups.Load(), c.findings)
	}
}
