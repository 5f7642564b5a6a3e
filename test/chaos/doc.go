// Package chaos injects faults into binlogmq, its servers and the links between
// them. It then compares what consumers receive with what the writers committed.
// The brokers run their default policies on short timers.
//
// A seed determines the fault schedule and the workload, but not how they
// interleave. test/suites.mk documents the variables of "make chaos". The tests
// link binlogmq with package killpoint armed.
//
// This package exists for binlogmq's own tests. It is not a supported API.
package chaos
