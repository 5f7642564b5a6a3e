package bootclock

import (
	"time"

	"golang.org/x/sys/unix"
)

var born = time.Now()

// Now returns the time since an arbitrary origin, including system suspend.
func Now() time.Duration {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts); err != nil {
		return time.Since(born) // a kernel without that clock
	}
	return time.Duration(ts.Nano())
}
