package dump

import (
	"fmt"
	"testing"
	"uuid"
)

func TestReadersAndSlotsHaveDistinctIdentities(t *testing.T) {
	c := &Client{}
	c.Host, c.ServerID = "host", 77
	serverIDs, uuids := map[uint32]bool{}, map[string]bool{}
	for reader := range 1001 {
		c.Reader = reader
		for _, slot := range []int{0, 1, RereadSlot, ScanSlot, CheckSlot, LookbackSlot} {
			id := c.Identity(slot)
			if serverIDs[id.ServerID] || uuids[id.UUID] {
				t.Fatalf("reader %d, slot %d repeats an identity: %+v", reader, slot, id)
			}
			serverIDs[id.ServerID], uuids[id.UUID] = true, true
		}
	}
}

// Restarts keep the identity; readers, destinations and hosts differ.
func TestIdentity(t *testing.T) {
	a, b := &Client{}, &Client{}
	if a.Identity(0) != b.Identity(0) {
		t.Error("another identity after a restart")
	}
	seen := map[uint32]string{}
	uuids := map[string]bool{}
	for _, dest := range []string{"shop", "shop2"} {
		for _, host := range []string{"h1", "h2"} {
			c := &Client{}
			c.Destination, c.Host = dest, host
			for slot := range 10 {
				id := c.Identity(slot)
				name := fmt.Sprint(dest, host, slot)
				if seen[id.ServerID] != "" || uuids[id.UUID] {
					t.Errorf("%s has the identity of %s", name, seen[id.ServerID])
				}
				seen[id.ServerID], uuids[id.UUID] = name, true
				if u, err := uuid.Parse(id.UUID); err != nil || u[6]>>4 != 5 || id.ServerID < 1<<31 || len(id.host) > 60 {
					t.Errorf("%+v, %v", id, err)
				}
			}
		}
	}
	a.ServerID = 77
	if a.Identity(0).ServerID != 77 || a.Identity(1).ServerID == 77 {
		t.Error("a configured server id belongs to the first reader")
	}
}

func TestSeedsAndNonces(t *testing.T) {
	identity := func(serverID uint32, seed, nonce string, slot int) Identity {
		return (&Client{Host: "host", Destination: "shop", ServerID: serverID, Seed: seed, Nonce: nonce}).Identity(slot)
	}
	// These are the identities of releases without seeds.
	if id := identity(0, "", "n", 0); id.ServerID != 2358816573 || id.UUID != "3262bcf7-3f6b-5864-950c-26138f055548" {
		t.Errorf("existing state has another identity: %+v", id)
	}
	if id := identity(77, "a", "n", 0); id.ServerID != 77 || id.UUID != "d7fe24b7-7f8f-593b-8b78-e4ae9c2b7102" {
		t.Errorf("an explicit server ID has another identity: %+v", id)
	}
	for name, pair := range map[string][2]Identity{
		"seeds":           {identity(0, "a", "n", 0), identity(0, "b", "n", 0)},
		"checks":          {identity(77, "", "m", CheckSlot), identity(77, "", "n", CheckSlot)},
		"scans of checks": {identity(0, "", "m", ScanSlot+CheckSlot), identity(0, "", "n", ScanSlot+CheckSlot)},
	} {
		if pair[0].ServerID == pair[1].ServerID || pair[0].UUID == pair[1].UUID {
			t.Errorf("two %s share an identity: %+v", name, pair)
		}
	}
}
