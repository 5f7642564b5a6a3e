package connector

import "testing"

func TestReadersAndSlotsHaveDistinctIdentities(t *testing.T) {
	c := newUnit(t)
	c.host, c.opt.ServerID = "host", 77
	serverIDs, uuids := map[uint32]bool{}, map[string]bool{}
	for reader := range 1001 {
		c.opt.Reader = reader
		for _, slot := range []int{0, 1, rereadSlot, scanSlot, checkSlot, lookbackSlot} {
			id := c.identity(slot)
			if serverIDs[id.serverID] || uuids[id.uuid] {
				t.Fatalf("reader %d, slot %d repeats an identity: %+v", reader, slot, id)
			}
			serverIDs[id.serverID], uuids[id.uuid] = true, true
		}
	}
}
