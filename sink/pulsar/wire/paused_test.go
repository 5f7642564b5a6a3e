package wire

import "testing"

func TestPauseMustOutlastOtherWork(t *testing.T) {
	b := newBroker(t)
	c := client(t, b)
	request := func() bool {
		if _, err := c.Partitions(within(t), topic); err != nil {
			t.Fatal(err)
		}
		return true
	}
	pause := func(paused bool) {
		b.set(func() {
			for conn := range b.conns {
				conn.paused = paused
			}
		})
	}
	request()
	pause(true)
	if !c.Paused(within(t)) {
		t.Error("an ignored connection does not count as paused")
	}
	if c.PausedDuring(within(t), func() bool { return false }) {
		t.Error("a broker that fails other work counts as pausing the connection")
	}
	catchUp := func() bool {
		pause(false)
		return request()
	}
	if c.PausedDuring(within(t), catchUp) {
		t.Error("a slow broker counts as pausing the connection")
	}
}
