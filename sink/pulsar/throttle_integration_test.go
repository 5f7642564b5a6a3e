//go:build integration

package pulsar

import (
	"net/http"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/sinktest"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestPublishLimitIsThrottling(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	b, ns := retained(t)
	rest(t, b, http.MethodPost, "namespaces/"+ns+"/publishRate", `{"publishThrottlingRateInMsg": 10, "publishThrottlingRateInByte": -1}`)
	o := options(b, kinds[2], "limited")
	o.AdminURL = ""
	o.requestTimeout = 0
	s := resume(t, o, nil)
	_, err := s.Publish(within(t), sink.NewSlab(sinktest.Messages(sinktest.NewRecorder(nil), newTopicName(ns, "t").full, 0, 1, 9000)...))
	must(t, err)
	eventually(t, "a pause that would otherwise be unhealthy", func() bool {
		status := s.Status()
		return status.Throttled && status.ThrottledFor > 0 && status.Err == nil && since(&s.current.receiptAt) > unhealthyAfter+2*time.Second
	})
}
