package wire

import (
	"testing"

	"github.com/binlogmq/binlogmq/internal/testenv/leak"
)

func TestMain(m *testing.M) { leak.Main(m) }
