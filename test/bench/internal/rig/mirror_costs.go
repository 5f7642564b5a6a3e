//go:build bench

package rig

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
)

// FetchCounter reads the broker's own count of the bytes that were fetched from a topic.
// It is safe for concurrent use.
type FetchCounter struct {
	mu      sync.Mutex
	ask     io.Writer
	answers io.Reader
}

// FetchCounter attaches to the broker until t ends.
func (k *Kafka) FetchCounter(t *testing.T) *FetchCounter {
	program := filepath.Join(testenv.Root(), "test/bench/testdata/FetchedBytes.java")
	cmd := exec.Command("java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", program, Output(t, "cat", k.pidFile()))
	cmd.Stderr = os.Stderr
	ask, err := cmd.StdinPipe()
	Check(t, err)
	answers, err := cmd.StdoutPipe()
	Check(t, err)
	Check(t, cmd.Start())
	t.Cleanup(func() {
		Check(t, ask.Close())
		Check(t, cmd.Wait())
	})
	return &FetchCounter{ask: ask, answers: answers}
}

func (f *FetchCounter) read(t *testing.T, topic string) (bytes float64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	_, err := fmt.Fprintln(f.ask, topic)
	Check(t, err)
	_, err = fmt.Fscanln(f.answers, &bytes)
	Check(t, err)
	return bytes
}

// countStatements starts a proxy to a MySQL server, which counts the commands of its clients. The
// server's own counters cannot distinguish two programs that run side by side. The clients must not use TLS.
func countStatements(t *testing.T, server string, count *atomic.Int64) (addr string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	Check(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return
			}
			far, err := net.Dial("tcp", server)
			if err != nil {
				near.Close()
				continue
			}
			go func() {
				defer near.Close()
				_, _ = io.Copy(near, far) // until either side closes
			}()
			go func() {
				defer far.Close()
				countCommands(bufio.NewReader(io.TeeReader(near, far)), count)
			}()
		}
	}()
	return l.Addr().String()
}

// countCommands reads packets until the connection ends. The first one of each command has the sequence ID 0.
func countCommands(packets *bufio.Reader, count *atomic.Int64) {
	for {
		var header [4]byte
		if _, err := io.ReadFull(packets, header[:]); err != nil {
			return
		}
		if header[3] == 0 {
			count.Add(1)
		}
		length := int(header[0]) | int(header[1])<<8 | int(header[2])<<16
		if _, err := packets.Discard(length); err != nil {
			return
		}
	}
}
