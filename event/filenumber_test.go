package event

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
)

func TestFileNumberEqualsParseUint(t *testing.T) {
	const alphabet = "0123456789..:/"
	random := rand.New(rand.NewPCG(1, 2))
	for range 20000 {
		name := ""
		for range random.IntN(12) {
			name += string(alphabet[random.IntN(len(alphabet))])
		}
		if want, _ := strconv.ParseUint(name[strings.LastIndex(name, ".")+1:], 10, 64); FileNumber(name) != want {
			t.Fatalf("%q: got %d, want %d", name, FileNumber(name), want)
		}
	}
}
