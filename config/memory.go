package config

import (
	"fmt"

	"github.com/binlogmq/binlogmq/internal/lib/defaults"
)

// Memory is the upper bound on resident memory, in bytes, by component.
type Memory struct {
	Program int64 // code, connections and table definitions
	Rings   int64 // events between source and sinks
	Windows int64 // unacknowledged messages
	Rows    int64 // one row of source.max_event bytes per destination
}

// Total returns the sum of all memory bounds.
func (m Memory) Total() int64 { return m.Program + m.Rings + m.Windows + m.Rows }

// String shows the parts.
func (m Memory) String() string {
	return fmt.Sprintf("%d MiB: program %d, rings %d, windows %d, largest row %d", m.Total()>>20, m.Program>>20, m.Rings>>20, m.Windows>>20, m.Rows>>20)
}

const (
	programMemory = 96 << 20
	// Uncollected garbage can be as large as the live data.
	ringFactor   = 2
	windowFactor = 4 // encoded, copied into a request, and both once more as garbage
	// The reader, the ring and the next event each hold a row. Each sink holds it
	// as a message and in a request.
	rowFactor     = 4
	rowSinkFactor = 4

	// A snapshot worker has a buffer, waiting chunks and their changed keys.
	workerFactor = 8

	leastMaxEvent = 1 << 20
)

// RowFactor returns how many copies of the largest row the bound allows for.
func (d *Destination) RowFactor() int64 { return rowFactor + rowSinkFactor*int64(len(d.Sinks)) }

// MemoryBound computes the bound. In a valid configuration it does not exceed
// Config.Memory, if that is set.
func (c *Config) MemoryBound() Memory {
	m := c.fixedMemory()
	for i := range c.Destinations {
		d := &c.Destinations[i]
		m.Rows += d.RowFactor() * int64(d.Source.MaxEvent)
	}
	return m
}

// fixedMemory is the bound without its rows.
func (c *Config) fixedMemory() Memory {
	m := Memory{Program: programMemory}
	for i := range c.Destinations {
		d := &c.Destinations[i]
		// The program's share covers the default number of snapshot workers.
		m.Program += int64(max(0, d.Snapshot.Workers-defaults.SnapshotWorkers)) * workerFactor * int64(d.Snapshot.ChunkBytes)
		rings := int64(1)
		if n := int64(len(d.Sinks)); n > 1 {
			rings += n // each may have to catch up with a ring of its own
		}
		m.Rings += rings * ringFactor * int64(d.Ring.Bytes)
		for j := range d.Sinks {
			m.Windows += windowFactor * int64(d.Sinks[j].Window)
		}
	}
	return m
}

// setMaxEvents defaults source.max_event to the share of memory that the other
// settings leave, up to defaults.MaxEvent. It runs after the other defaults.
func (c *Config) setMaxEvents() {
	most := int64(defaults.MaxEvent)
	if c.Memory > 0 {
		m, open := c.MemoryBound(), int64(0)
		for i := range c.Destinations {
			if d := &c.Destinations[i]; d.Source.MaxEvent == 0 {
				open += d.RowFactor()
			}
		}
		if open > 0 {
			most = min(most, max((int64(c.Memory)-m.Total())/open, leastMaxEvent)) // validation reports a shortage
		}
	}
	for i := range c.Destinations {
		def(&c.Destinations[i].Source.MaxEvent, Bytes(most))
	}
}

// BufferBudget returns the bytes that all rings and windows share. By default,
// that suffices for the ring and windows of any one destination.
func (c *Config) BufferBudget() int64 {
	if c.Buffers > 0 {
		return int64(c.Buffers)
	}
	budget := int64(defaults.Buffers)
	for i := range c.Destinations {
		d := &c.Destinations[i]
		need := int64(d.Ring.Bytes)
		for j := range d.Sinks {
			need += int64(d.Sinks[j].Window)
		}
		budget = max(budget, need)
	}
	return budget
}
