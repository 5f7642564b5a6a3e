package store

import "sync/atomic"

// Budget is an amount of memory that buffers share. A buffer may grow while the
// budget has room, so one buffer can use all of it. It may also always grow to
// an equal share, so none starves. Buffers above their share then shrink as they
// drain. If they cannot drain, the total stays below twice the budget.
//
// Nobody waits for a Budget: a buffer that may not grow holds data, and is woken
// when that is released. A Budget is safe for concurrent use.
type Budget struct {
	total, used, accounts atomic.Int64
}

// NewBudget returns a budget of the given number of bytes.
func NewBudget(bytes int64) *Budget {
	b := new(Budget)
	b.Resize(bytes)
	return b
}

// Resize changes the budget's size.
func (b *Budget) Resize(bytes int64) { b.total.Store(bytes) }

// Used returns the bytes that all buffers hold.
func (b *Budget) Used() int64 { return b.used.Load() }

// Open adds a buffer. A nil Budget returns a nil Account, which has no limit.
func (b *Budget) Open() *Account {
	if b == nil {
		return nil
	}
	b.accounts.Add(1)
	return &Account{budget: b}
}

// Account is one buffer's part of a [Budget].
type Account struct {
	budget *Budget
	used   atomic.Int64
}

// Set records how many bytes the buffer holds.
func (a *Account) Set(bytes int64) {
	if a != nil {
		a.budget.used.Add(bytes - a.used.Swap(bytes))
	}
}

// minShare keeps batches efficient with very many buffers.
const minShare = 128 << 10

// Limit returns how many bytes the buffer may hold now, at most want.
func (a *Account) Limit(want int64) int64 {
	if a == nil {
		return want
	}
	b := a.budget
	total := b.total.Load()
	share, left := total/max(b.accounts.Load(), 1), total-b.used.Load()+a.used.Load()
	return min(want, max(share, left, minShare))
}

// Close removes the buffer from the budget. The account must not be used afterwards.
func (a *Account) Close() {
	if a != nil {
		a.Set(0)
		a.budget.accounts.Add(-1)
	}
}
