package killpoint

import (
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
)

// order is what BINLOGMQ_KILLPOINT asks for: ACTION:NAME:N, where N counts the hits of that name from 1.
// The action is kill (SIGKILL), stop (SIGSTOP) or block, which holds only the calling goroutine, until SIGUSR1.
type order struct {
	name   string
	signal syscall.Signal
	left   atomic.Int64
}

// armed is set by the linker, in test binaries only. A build tag would compile most of the program again.
var armed string

var ordered = parse(os.Getenv("BINLOGMQ_KILLPOINT"))

func parse(text string) *order {
	if armed == "" || text == "" {
		return nil
	}
	part := strings.Split(text, ":")
	o := &order{}
	n := int64(0)
	if len(part) == 3 {
		o.name = part[1]
		o.signal = map[string]syscall.Signal{"kill": syscall.SIGKILL, "stop": syscall.SIGSTOP, "block": syscall.SIGUSR1}[part[0]]
		n, _ = strconv.ParseInt(part[2], 10, 64)
	}
	if o.signal == 0 || n < 1 {
		fmt.Fprintf(os.Stderr, "BINLOGMQ_KILLPOINT=%q: want kill:NAME:N, stop:NAME:N or block:NAME:N\n", text)
		os.Exit(2)
	}
	o.left.Store(n)
	return o
}

// Hit kills or freezes the process, or blocks its caller, if this kill point is enabled.
func Hit(name string) {
	if ordered != nil {
		ordered.hit(name)
	}
}

func (o *order) hit(name string) {
	if o.name != name || o.left.Add(-1) != 0 {
		return
	}
	if o.signal == syscall.SIGUSR1 {
		release := make(chan os.Signal, 1)
		signal.Notify(release, o.signal)
		fmt.Fprintf(os.Stderr, "killpoint %s: blocked\n", name)
		<-release
		return
	}
	fmt.Fprintf(os.Stderr, "killpoint %s: %v\n", name, o.signal)
	_ = syscall.Kill(os.Getpid(), o.signal)
	if o.signal == syscall.SIGKILL {
		select {} // it may take a moment; nothing follows
	}
}
