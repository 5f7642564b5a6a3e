package pulsar_test

// The tests run with both producers. Only an external test can import this one, because it imports the sink.
import _ "github.com/binlogmq/binlogmq/engine/pulsarclient"
