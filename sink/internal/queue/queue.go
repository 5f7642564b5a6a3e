// Package queue provides the first-in first-out queue of the sinks' send paths.
package queue

// Queue is a circular buffer that grows as needed. The zero value is empty. It
// is not safe for concurrent use.
type Queue[T any] struct {
	items []T // its length is 0 or a power of two
	head  int
	n     int
}

// keptItems is the largest buffer that Take keeps for an empty queue.
const keptItems = 1 << 16

// Len returns the number of items.
func (q *Queue[T]) Len() int { return q.n }

// Slot returns the address of item i, where 0 is the oldest. It is valid until
// the queue changes.
func (q *Queue[T]) Slot(i int) *T { return &q.items[(q.head+i)&(len(q.items)-1)] }

// At returns item i, where 0 is the oldest.
func (q *Queue[T]) At(i int) T { return *q.Slot(i) }

// Front returns the oldest n items in two consecutive parts, which are valid
// until the queue changes.
func (q *Queue[T]) Front(n int) [2][]T {
	first := min(n, len(q.items)-q.head)
	return [2][]T{q.items[q.head:][:first], q.items[:n-first]}
}

// Push appends v. It calls no function, so that the compiler inlines it.
func (q *Queue[T]) Push(v T) {
	if q.n == len(q.items) {
		grown := make([]T, max(16, 2*q.n))
		copy(grown, q.items[q.head:])
		copy(grown[q.n-q.head:], q.items[:q.head])
		q.items, q.head = grown, 0
	}
	q.items[(q.head+q.n)&(len(q.items)-1)] = v
	q.n++
}

// Pop removes and returns the oldest item. The queue must not be empty.
func (q *Queue[T]) Pop() T {
	var zero T
	v := q.items[q.head]
	q.items[q.head] = zero
	q.head = (q.head + 1) & (len(q.items) - 1)
	q.n--
	return v
}

// PopBack removes the newest item. The queue must not be empty.
func (q *Queue[T]) PopBack() {
	var zero T
	q.n--
	*q.Slot(q.n) = zero
}

// Take removes the oldest n items and appends them to dst.
func (q *Queue[T]) Take(dst []T, n int) []T {
	for _, part := range q.Front(n) {
		dst = append(dst, part...)
		clear(part)
	}
	switch q.n -= n; {
	case q.n > 0:
		q.head = (q.head + n) & (len(q.items) - 1)
	case len(q.items) > keptItems:
		q.Clear()
	default:
		q.head = 0 // reuse the part that is in the CPU's cache
	}
	return dst
}

// Clear removes all items and releases the buffer.
func (q *Queue[T]) Clear() { *q = Queue[T]{} }
