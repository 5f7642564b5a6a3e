package memlimit

import (
	"fmt"
	"slices"
	"testing"
)

func smapsEntry(addresses, permissions, path string, anonymous, swapped int) string {
	return fmt.Sprintf("%s %s 00000000 fe:00 77     %s\nRss:    64 kB\nAnonymous:    %d kB\nSwap:    %d kB\nVmFlags: rd mr\n",
		addresses, permissions, path, anonymous, swapped)
}

func TestOnlyUnchangedPagesAreReleased(t *testing.T) {
	const path = "/opt/my tools/binlogmq"
	smaps := smapsEntry("1000-2000", "r-xp", path, 0, 0) +
		smapsEntry("2000-3000", "r--p", path, 4, 0) +
		smapsEntry("3000-4000", "r--p", path, 0, 4) +
		smapsEntry("4000-5000", "rw-p", path, 0, 0) +
		smapsEntry("5000-6000", "r--p", "", 0, 0) +
		smapsEntry("6000-7000", "r--p", "/other"+path, 0, 0) +
		smapsEntry("a000-b000", "r--p", path, 0, 0)
	if got, want := unchangedMappings(smaps, path), []mapping{{0x1000, 0x2000}, {0xa000, 0xb000}}; !slices.Equal(got, want) {
		t.Errorf("got %x, want %x", got, want)
	}
}

func FuzzUnchangedMappings(f *testing.F) {
	f.Add(smapsEntry("1000-2000", "r-xp", "/binlogmq", 0, 0))
	f.Fuzz(func(t *testing.T, smaps string) {
		for _, m := range unchangedMappings(smaps, "/binlogmq") {
			if m.start >= m.end {
				t.Errorf("invalid range %x", m)
			}
		}
	})
}
