package admin

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"runtime/pprof"
	"runtime/trace"
	"strconv"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

const (
	pprofPath         = "/debug/pprof/"
	maxProfileSeconds = 600
)

// pprofHandlers serves profiles for "go tool pprof". Importing net/http/pprof
// would also expose them on the http.DefaultServeMux of an embedding program.
func pprofHandlers(r *router) {
	r.mux.HandleFunc(pprofPath+"{name...}", func(w http.ResponseWriter, q *http.Request) {
		err := r.authorize(q)
		if !r.access().Pprof {
			err = errcode.Errorf("profiles: %w", ErrUnknown).WithFix("set admin.pprof")
		}
		if err == nil {
			err = writeProfile(w, q)
		}
		if err != nil {
			refuse(w, err)
		}
	})
}

func writeProfile(w http.ResponseWriter, q *http.Request) error {
	name, query := q.PathValue("name"), q.URL.Query()
	switch name {
	case "":
		fmt.Fprintln(w, "profile\ntrace")
		for _, p := range pprof.Profiles() {
			fmt.Fprintln(w, p.Name())
		}
		return nil
	case "profile":
		return record(w, q, cmp.Or(query.Get("seconds"), "30"), pprof.StartCPUProfile, pprof.StopCPUProfile)
	case "trace":
		return record(w, q, cmp.Or(query.Get("seconds"), "1"), trace.Start, trace.Stop)
	}
	profile := pprof.Lookup(name)
	switch {
	case profile == nil:
		return fmt.Errorf("profile %q: %w", name, ErrUnknown)
	case query.Has("seconds"):
		return errcode.Errorf("%w: seconds applies only to profile and trace", ErrOrder).WithFix("compare two profiles with go tool pprof -base")
	case query.Get("gc") == "1":
		runtime.GC()
	}
	debug, _ := strconv.Atoi(query.Get("debug")) // 0 selects the binary format
	return profile.WriteTo(w, debug)
}

func record(w http.ResponseWriter, q *http.Request, seconds string, start func(io.Writer) error, stop func()) error {
	n, err := strconv.Atoi(seconds)
	if err != nil || n < 1 || n > maxProfileSeconds {
		return fmt.Errorf("%w: seconds must be between 1 and %d", ErrOrder, maxProfileSeconds)
	}
	duration := time.Duration(n) * time.Second
	extendDeadline(w, duration)
	if err := start(w); err != nil {
		return err
	}
	defer stop()
	_ = retry.Sleep(q.Context(), duration) // an interrupted profile is still valid
	return nil
}
