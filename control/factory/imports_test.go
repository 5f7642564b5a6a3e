package factory_test

// The tests build all that the command can. Only an external test can import these, because they need the factory.
import (
	_ "github.com/binlogmq/binlogmq/engine/awsiam"
	_ "github.com/binlogmq/binlogmq/engine/pulsarclient"
)
