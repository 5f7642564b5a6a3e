// Command client reads a Canal listener as a user's program does, and exits after the last row.
// The benchmarks build it with this checkout and with the last release, so it uses only documented names.
//
//	client fetch|parse ROWS ADDRESS   without or with parsing the rows
//
// It prints how many bytes of entries it has fetched.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"runtime/pprof"
	"strconv"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/binlogmq/binlogmq/client"
)

func main() {
	if path := os.Getenv("CPU_PROFILE"); path != "" {
		check(pprof.StartCPUProfile(must(os.Create(path))))
		defer pprof.StopCPUProfile()
	}
	rowsOf := countRows
	if os.Args[1] == "parse" {
		rowsOf = func(store []byte) int { return len(must(client.ParseRowChange(store)).Rows) }
	}
	fetch(os.Args[3], must(strconv.Atoi(os.Args[2])), rowsOf)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func fetch(address string, rows int, rowsOf func(store []byte) int) {
	ctx := context.Background()
	c := must(client.NewTCP(client.TCPOptions{Address: address, Destination: "bench"}))
	check(c.Connect(ctx))
	check(c.Subscribe(ctx, ""))
	size := 0
	for rows > 0 {
		m := must(c.GetWithoutAck(ctx, 1000, client.Wait(50*time.Millisecond)))
		for _, raw := range m.Entries {
			size += len(raw)
			if entry := must(client.ParseEntry(raw)); entry.Type == client.RowData {
				rows -= rowsOf(entry.Store)
			}
		}
		if m.ID != client.NoBatch {
			check(c.Ack(ctx, m.ID))
		}
	}
	fmt.Println(size)
}

// countRows counts the rows of a RowChange, which are its field 12.
func countRows(store []byte) (rows int) {
	for len(store) > 0 {
		number, _, size := protowire.ConsumeField(store)
		check(protowire.ParseError(size))
		if number == 12 {
			rows++
		}
		store = store[size:]
	}
	return rows
}
