package pulsar

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/sink"
)

func TestFailedAdminRequestIsNoAnswer(t *testing.T) {
	const partition = "persistent://public/default/t"
	var status atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(int(status.Load()))
		_, _ = io.WriteString(w, `{"destination_storage": {"limitSize": 100}}`)
	}))
	defer server.Close()
	recreated := false
	s := &Sink{opt: Options{Pulsar: config.Pulsar{AdminURL: server.URL, Hold: &config.PulsarHold{}}, Env: sink.Env{Mirror: true, Logger: slog.New(slog.DiscardHandler)}}}
	s.opt.OnRecreated = func(string) { recreated = true }
	s.admin = newAdmin(&s.opt)
	defer s.admin.close()
	h := &holdManager{opt: &s.opt, admin: s.admin, tries: &s.tries}
	p := &heldPartition{ready: true, limit: backlogLimit{Bytes: 1000}}

	for code, final := range map[int32]bool{http.StatusServiceUnavailable: false, http.StatusForbidden: true, http.StatusOK: true} {
		status.Store(code)
		if releases := h.fillsQuota(limit(t), partition, p, time.Now()); releases != final {
			t.Errorf("status %d: releases all messages: %t", code, releases)
		}
		recreated = false
		if err := s.reportEmptied(limit(t), "t", partition); recreated != final || (err == nil) != final {
			t.Errorf("status %d: recreated: %t, error: %v", code, recreated, err)
		}
	}

	status.Store(http.StatusServiceUnavailable)
	h.applyQuota(limit(t), partition, p)
	p.visitedAt = time.Now().Add(2 * holdRetry) // a visit would need a broker
	status.Store(http.StatusOK)
	if err := h.release(limit(t), partition, p, time.Now().Add(2*holdRetry)); err != nil || p.limit.Bytes != 50 {
		t.Errorf("after a failed lookup of the quota, the limit is %d bytes: %v", p.limit.Bytes, err)
	}
}
