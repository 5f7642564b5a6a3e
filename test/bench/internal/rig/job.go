//go:build bench

package rig

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/test/testenv"
)

// Program returns the command that performs a job.
type Program func(*testing.T, *Job) []string

// Job is one run of a program: publish a data set.
type Job struct {
	Program    Program
	Source     Source
	Snapshot   bool   // read the tables instead of the binlog
	Limit      int    // stop after this many rows; 0: all
	Kafka      *Kafka // nil: another sink, whose progress binlogmq reports
	Pulsar     *Pulsar
	Period     time.Duration // between the transactions of Steady; 0: 2 ms
	Seconds    int           // that Steady measures; 0: the setting
	Partitions int           // 0: 8
	Compacted  bool          // of a Kafka topic
	Copies     int           // publish the data this often, each copy to its own topic; 0: once

	// Alongside runs concurrently from the first row on. ctx ends at the last row.
	Alongside func(ctx context.Context, j *Job) error

	// Set before Program is called.
	Topics []string
	Admin  string // a free address

	// Counter is a file that a Program may name, if it publishes several rows per message.
	// The program keeps its count of confirmed rows there, as a big-endian int64.
	Counter string

	profiled string // the version of binlogmq, if it serves a profile to save
}

func (j *Job) start(t *testing.T) *child {
	c := start(t, j.command(t))
	if j.profiled != "" {
		j.profile(t)
	}
	return c
}

// command creates the topics, and returns the command of the program.
func (j *Job) command(t *testing.T) []string {
	for i, name := 0, testenv.Name(t); i < max(j.Copies, 1); i++ {
		j.Topics = append(j.Topics, fmt.Sprintf("%s_%d", name, i))
	}
	if j.Kafka != nil {
		j.Kafka.createTopics(t, cmp.Or(j.Partitions, 8), j.Compacted, j.Topics...)
	}
	j.Admin = testenv.FreeAddresses(t, 1)[0]
	return j.Program(t, j)
}

func (j *Job) published(t *testing.T) int {
	if j.Counter != "" {
		return readCounter(t, j.Counter)
	}
	if j.Kafka == nil {
		return j.confirmed(t)
	}
	n, err := j.Kafka.messages(t, j.Topics)
	Check(t, err)
	return n
}

func readCounter(t *testing.T, path string) int {
	count, err := os.ReadFile(path)
	Check(t, err)
	if len(count) == 0 {
		return 0
	}
	return int(binary.BigEndian.Uint64(count))
}

// Drain measures publishing at full speed. Rate and CPU count from just before
// the first row, so they leave out a JVM's startup. Elapsed includes it.
func (j Job) Drain(t *testing.T) Result {
	want := j.Source.Changes
	if j.Snapshot {
		want = j.Source.Rows
	}
	c := j.start(t)
	begin := c.started
	cpu := j.cpuTimes(t, c)
	rows := 0
	c.poll(1, func() int {
		now, used := time.Now(), j.cpuTimes(t, c)
		if rows = j.published(t); rows == 0 {
			begin, cpu = now, used
		}
		return rows
	})
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	if j.Alongside != nil {
		wg.Go(func() {
			if err := j.Alongside(ctx, &j); err != nil {
				t.Error(err)
			}
		})
	}
	c.poll(cmp.Or(j.Limit, want*len(j.Topics)), func() int {
		rows = j.published(t)
		return rows
	})
	end := time.Now()
	result := j.costSince(t, c, cpu, 0, rows)
	result[Rate] = float64(rows) / end.Sub(begin).Seconds()
	result[Elapsed] = end.Sub(c.started).Seconds()
	return result
}
