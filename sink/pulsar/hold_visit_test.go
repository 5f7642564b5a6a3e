package pulsar

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/config"
)

func TestVisitsOutpaceTheExpiry(t *testing.T) {
	for name, c := range map[string]struct {
		held                    int64
		expiry, goneAfter, want time.Duration
	}{
		"with held messages":    {held: 1, want: 5 * time.Minute},
		"idle":                  {want: time.Hour},
		"a short expiry":        {expiry: time.Minute, want: 20 * time.Second},
		"a long expiry":         {held: 1, expiry: 24 * time.Hour, want: 5 * time.Minute},
		"an unreadable expiry":  {held: 1, goneAfter: 3 * time.Minute, want: time.Minute},
		"deleted after a visit": {held: 1, goneAfter: time.Second, want: 20 * time.Second},
	} {
		p := &heldPartition{ready: true, goneAfter: c.goneAfter}
		p.published.Store(c.held)
		if got := p.visitPause(c.expiry); got != c.want {
			t.Errorf("%s: the pause is %v, want %v", name, got, c.want)
		}
	}
}

func TestCheckNamesAnExpiryBelowTheHold(t *testing.T) {
	for minutes, warns := range map[string]bool{"null": false, "0": false, "59": true, "60": false} {
		var policies namespacePolicies
		if err := json.Unmarshal([]byte(`{"subscription_expiration_time_minutes": `+minutes+`}`), &policies); err != nil {
			t.Fatal(err)
		}
		c := &checker{Sink: &Sink{opt: Options{Hold: &config.PulsarHold{Time: config.Duration(time.Hour)}}}, policies: map[string]namespacePolicies{"a/b": policies}}
		c.checkSubscriptionExpiry("a/b")
		if warns != (len(c.findings) == 1) || warns && !strings.HasSuffix(c.findings[0].Fix, "set-subscription-expiration-time --time 60 a/b") {
			t.Errorf("%s minutes: got %+v", minutes, c.findings)
		}
	}
}
