//go:build !linux

package bootclock

import "time"

var born = time.Now()

// Now returns the time since the program began.
func Now() time.Duration { return time.Since(born) }
