//go:build bench

package rig

import (
	"context"
	"testing"
)

// broker shows what a job costs Kafka or Pulsar.
type broker interface {
	cpu(t *testing.T) float64
	storedBytes(t *testing.T, topics []string) int64
	// consume starts a consumer that ends with t.
	consume(t *testing.T, topics []string) receiver
}

// receiver waits for some messages, or for the end of ctx, and returns their values.
type receiver func(ctx context.Context) [][]byte

// broker returns nil for a file sink.
func (j *Job) broker() broker {
	switch {
	case j.Kafka != nil:
		return j.Kafka
	case j.Pulsar != nil:
		return j.Pulsar
	}
	return nil
}

// cpuTimes are the seconds that a program and its broker have used.
type cpuTimes struct{ program, broker float64 }

func (j *Job) cpuTimes(t *testing.T, c *child) cpuTimes {
	times := cpuTimes{program: c.cpu()}
	if b := j.broker(); b != nil {
		times.broker = b.cpu(t)
	}
	return times
}

// costSince returns the CPU time and the storage that some rows took, and the program's memory.
func (j *Job) costSince(t *testing.T, c *child, before cpuTimes, storedBefore int64, rows int) Result {
	now := j.cpuTimes(t, c)
	millions := float64(rows) / 1e6
	r := Result{
		CPU:     (now.program - before.program) / millions,
		RSS:     c.memory("VmHWM"),
		Private: max(c.private, c.memory("RssAnon")),
	}
	if b := j.broker(); b != nil {
		r[BrokerCPU] = (now.broker - before.broker) / millions
		r[TotalCPU] = r[CPU] + r[BrokerCPU]
		r[Stored] = float64(b.storedBytes(t, j.Topics)-storedBefore) / float64(rows)
	}
	return r
}
