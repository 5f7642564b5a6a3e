package wire

import (
	"net"
	"testing"
	"time"
)

func TestFrozenHostLeavesTimeForTheNext(t *testing.T) {
	t.Parallel()
	frozen, err := net.Listen("tcp", "127.0.0.1:0") // the kernel accepts, and nothing answers
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close()
	c, err := New(Options{URL: "pulsar://" + frozen.Addr().String() + "," + newBroker(t).addr, OperationTimeout: 6 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := c.bound(t.Context())
	defer cancel()
	if _, err := c.service(ctx); err != nil {
		t.Errorf("the first request has failed: %v", err)
	}
}
