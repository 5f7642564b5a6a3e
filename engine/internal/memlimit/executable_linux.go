package memlimit

import (
	"fmt"
	"os"
	"strings"
	"syscall"
)

// releaseExecutable drops the executable's pages from the process. Initializing
// every linked library maps most of them, but a pipeline uses few. Those come back
// from the page cache when they are needed. A failure only leaves the pages mapped.
func releaseExecutable() {
	path, err := os.Executable()
	if err != nil {
		return
	}
	smaps, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		return
	}
	for _, m := range unchangedMappings(string(smaps), path) {
		_, _, _ = syscall.Syscall(syscall.SYS_MADVISE, m.start, m.end-m.start, syscall.MADV_DONTNEED)
	}
}

type mapping struct{ start, end uintptr }

// unchangedMappings returns the read-only mappings of a file that have no private
// pages. Dropping such a page would undo a relocation or a debugger's breakpoint.
func unchangedMappings(smaps, path string) (all []mapping) {
	var m mapping
	candidate, unchanged := false, false
	for line := range strings.Lines(smaps) {
		switch key, value, _ := strings.Cut(line, " "); {
		case !strings.HasSuffix(key, ":"): // the first line of a mapping
			_, err := fmt.Sscanf(key, "%x-%x", &m.start, &m.end)
			candidate = err == nil && m.start < m.end && strings.HasPrefix(value, "r-") && strings.HasSuffix(value, " "+path+"\n")
			unchanged = false
		case key == "Anonymous:":
			unchanged = candidate && strings.TrimSpace(value) == "0 kB"
		case key == "Swap:" && unchanged && strings.TrimSpace(value) == "0 kB":
			all = append(all, m)
		}
	}
	return all
}
