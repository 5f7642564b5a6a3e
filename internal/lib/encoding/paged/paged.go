// Package paged caches the encoding of a large sorted map, so that a change encodes
// only the entries near it again.
package paged

import (
	"slices"
	"sort"
	"strings"
)

const maxPageEntries = 32

// Map is a sorted map. The zero value is empty. It is not safe for concurrent use.
type Map[V any] struct {
	pages []page[V] // none is empty
	size  int
}

type page[V any] struct {
	entries []entry[V]
	text    []byte
	current bool // text matches the entries and the key before them
}

type entry[V any] struct {
	key   string
	value V
}

func (p *page[V]) lastKey() string { return p.entries[len(p.entries)-1].key }

// Len returns the number of entries.
func (m *Map[V]) Len() int { return m.size }

// find returns the page that a key belongs to, and its index there. There must be a page.
func (m *Map[V]) find(key string) (n, i int, found bool) {
	n = sort.Search(len(m.pages)-1, func(n int) bool { return m.pages[n].lastKey() >= key })
	i, found = slices.BinarySearchFunc(m.pages[n].entries, key, func(e entry[V], key string) int { return strings.Compare(e.key, key) })
	return n, i, found
}

// Get returns a key's value, or the zero value.
func (m *Map[V]) Get(key string) (value V) {
	if len(m.pages) == 0 {
		return value
	}
	if n, i, found := m.find(key); found {
		value = m.pages[n].entries[i].value
	}
	return value
}

// Set adds or replaces an entry. Also call it when what a value points to has changed.
func (m *Map[V]) Set(key string, value V) {
	if len(m.pages) == 0 {
		m.pages = make([]page[V], 1)
	}
	n, i, found := m.find(key)
	p := &m.pages[n]
	p.current = false
	if found {
		p.entries[i].value = value
		return
	}
	m.size++
	p.entries = slices.Insert(p.entries, i, entry[V]{key, value})
	if len(p.entries) == maxPageEntries {
		second := page[V]{entries: slices.Clone(p.entries[maxPageEntries/2:])}
		p.entries = slices.Clone(p.entries[:maxPageEntries/2])
		m.pages = slices.Insert(m.pages, n+1, second)
	}
}

// Delete removes an entry, if it exists.
func (m *Map[V]) Delete(key string) {
	if len(m.pages) == 0 {
		return
	}
	n, i, found := m.find(key)
	if !found {
		return
	}
	m.size--
	p := &m.pages[n]
	p.entries, p.current = slices.Delete(p.entries, i, i+1), false
	if i == len(p.entries) && n+1 < len(m.pages) {
		m.pages[n+1].current = false
	}
	if len(p.entries) == 0 {
		m.pages = slices.Delete(m.pages, n, n+1)
	}
}

// Append appends all entries in the order of their keys. encode must be the same in
// every call. It also gets the previous key, which is "" for the first entry.
func (m *Map[V]) Append(dst []byte, encode func(dst []byte, previous, key string, value V) []byte) []byte {
	for n := range m.pages {
		p := &m.pages[n]
		if p.current {
			dst = append(dst, p.text...)
			continue
		}
		start, previous := len(dst), ""
		if n > 0 {
			previous = m.pages[n-1].lastKey()
		}
		for _, e := range p.entries {
			dst, previous = encode(dst, previous, e.key, e.value), e.key
		}
		p.text, p.current = append(p.text[:0], dst[start:]...), true
	}
	return dst
}
