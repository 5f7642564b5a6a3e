// Command consumer calls engine.Consume as a user's program does, and exits after the last row.
// The benchmarks build it with this checkout and with the last release, so it uses only documented names.
//
//	consumer consume|scan ROWS CONFIG-FILE   without or with Scan
package main

import (
	"context"
	"log"
	"os"
	"reflect"
	"runtime/pprof"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/engine"
)

func main() {
	rows, err := strconv.Atoi(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	cfg, err := config.Load(os.Args[3])
	if err != nil {
		log.Fatal(err)
	}
	profile()
	scan := os.Args[1] == "scan"
	var record reflect.Type
	err = engine.Consume(context.Background(), cfg, "bench", func(_ context.Context, c engine.Change) error {
		if scan {
			if record == nil {
				record = structFor(c.After)
			}
			if err := c.After.Scan(reflect.New(record).Interface()); err != nil {
				log.Fatal(err)
			}
		}
		rows--
		if rows == 0 {
			pprof.StopCPUProfile()
			os.Exit(0)
		}
		return nil
	})
	log.Fatalf("Consume ended with %d rows left: %v", rows, err)
}

// profile starts the CPU profile that the environment asks for, if any.
func profile() {
	path := os.Getenv("CPU_PROFILE")
	if path == "" {
		return
	}
	file, err := os.Create(path)
	if err == nil {
		err = pprof.StartCPUProfile(file)
	}
	if err != nil {
		log.Fatal(err)
	}
}

// structFor returns the struct that a user would declare: a field without a tag for each column,
// which is a pointer if the column's name says that it can be NULL.
func structFor(row engine.Row) reflect.Type {
	var fields []reflect.StructField
	for column, value := range row {
		var field reflect.StructField
		for word := range strings.SplitSeq(column, "_") {
			field.Name += strings.ToUpper(word[:1]) + word[1:]
		}
		switch {
		case value == nil:
			field.Type = reflect.TypeFor[any]()
		case strings.HasPrefix(column, "optional_"):
			field.Type = reflect.PointerTo(reflect.TypeOf(value))
		default:
			field.Type = reflect.TypeOf(value)
		}
		fields = append(fields, field)
	}
	return reflect.StructOf(fields)
}
