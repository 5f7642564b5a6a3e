package store

import (
	"math/rand/v2"
	"testing"
)

func TestBudget(t *testing.T) {
	const total, want = 64 << 20, 1 << 30
	b := NewBudget(total)
	accounts := make([]*Account, 8)
	for i := range accounts {
		accounts[i] = b.Open()
	}
	expect := func(what string, got, want int64) {
		t.Helper()
		if got != want {
			t.Errorf("%s: got %d, want %d", what, got, want)
		}
	}
	first, second := accounts[0], accounts[1]
	expect("a single user", first.Limit(want), total)
	expect("its own limit", first.Limit(100), 100)
	first.Set(total)
	expect("a latecomer", second.Limit(want), total/8)
	second.Set(total / 8)
	expect("the first user afterwards", first.Limit(want), total-total/8)
	first.Close()
	expect("after it has left", second.Limit(want), total)
	expect("used", b.Used(), total/8)
	expect("no budget", (*Budget)(nil).Open().Limit(want), want)
}

// Buffers that grow whenever they may, and drain only now and then.
func TestBudgetBoundsTheTotal(t *testing.T) {
	const total, buffers = 64 << 20, 50
	random, b := rand.New(rand.NewPCG(1, 2)), NewBudget(total)
	accounts := make([]*Account, buffers)
	for i := range accounts {
		accounts[i] = b.Open()
	}
	for range 100_000 {
		a := accounts[random.IntN(buffers)]
		limit := a.Limit(total)
		if a.Set(max(a.used.Load(), limit)); limit < total/buffers || b.Used() > 2*total {
			t.Fatalf("a limit of %d, with %d in use", limit, b.Used())
		}
		if random.IntN(3) == 0 {
			a.Set(0)
		}
	}
}
