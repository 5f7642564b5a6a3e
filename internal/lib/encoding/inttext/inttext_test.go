package inttext

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"testing"
)

func TestMatchesStrconv(t *testing.T) {
	numbers := []uint64{math.MaxInt64, math.MaxInt64 + 1, math.MaxUint64}
	for i, p := 0, uint64(1); i < 20; i, p = i+1, p*10 {
		numbers = append(numbers, p-1, p, p+1, -p)
	}
	r := rand.New(rand.NewPCG(1, 2))
	for i := range uint64(10000) {
		numbers = append(numbers, i, i*10000, i*10000+9999, r.Uint64()>>r.IntN(64))
	}
	for i, u := range numbers {
		dst := append(make([]byte, 0, i%30), 'x')
		if got, want := AppendUint(dst, u), "x"+strconv.FormatUint(u, 10); string(got) != want {
			t.Fatalf("AppendUint: %s, want %s", got, want)
		}
		if got, want := AppendInt(dst, int64(u)), "x"+strconv.FormatInt(int64(u), 10); string(got) != want {
			t.Fatalf("AppendInt: %s, want %s", got, want)
		}
		n := i % 21
		if got, want := AppendFixed(dst, u, n), "x"+fmt.Sprintf("%020d", u)[20-n:]; string(got) != want {
			t.Fatalf("AppendFixed: %s, want %s", got, want)
		}
	}
}

func TestEveryGroupOfSixDigits(t *testing.T) {
	var got, want [16]byte
	for u := uint64(1e6); u < 2e6; u++ {
		if text := AppendUint(got[:0], u); string(text) != string(strconv.AppendUint(want[:0], u, 10)) {
			t.Fatalf("%d becomes %s", u, text)
		}
	}
}
