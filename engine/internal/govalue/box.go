package govalue

import (
	"unsafe"

	"github.com/binlogmq/binlogmq/internal/lib/strblock"
)

// boxer puts numbers and short strings into interfaces, without an allocation for each.
//
// An interface is a type and a pointer to a value that never changes. Go allocates each such
// value separately, whereas a boxer takes it from a shared block. For example, 1000 and "abc"
// take four words of a block: 1000, the string's pointer and length, and its bytes.
//
// Each word is written once, before an interface points to it, and a block is never reused. The
// collector does not scan a block, and need not: its only pointers lead into the same block.
type boxer struct {
	block *[blockWords]uint64
	used  int // words
}

const (
	wordSize   = 8
	blockWords = strblock.Size / wordSize
)

// take returns unused words, which are zero.
func (b *boxer) take(words int) unsafe.Pointer {
	if b.block == nil || b.used+words > blockWords {
		b.block = new([blockWords]uint64)
		b.used = 0
	}
	first := &b.block[b.used]
	b.used += words
	return unsafe.Pointer(first)
}

// number returns any(n).
func (b *boxer) number[T int64 | uint64 | float64](n T) any {
	p := (*T)(b.take(1))
	*p = n
	return interfaceAt(p)
}

// text returns any(string(text)).
func (b *boxer) text(text []byte) any {
	if len(text) == 0 || len(text) > strblock.Size/4 {
		return string(text)
	}
	const headerWords = 2
	p := b.take(headerWords + (len(text)+wordSize-1)/wordSize)
	content := (*byte)(unsafe.Add(p, headerWords*wordSize))
	copy(unsafe.Slice(content, len(text)), text)
	header := (*string)(p)
	*header = unsafe.String(content, len(text))
	return interfaceAt(header)
}

// interfaceAt returns any(*p), which refers to *p instead of a copy.
func interfaceAt[T int64 | uint64 | float64 | string](p *T) any {
	var zero T
	var value any = zero
	(*[2]unsafe.Pointer)(unsafe.Pointer(&value))[1] = unsafe.Pointer(p)
	return value
}
