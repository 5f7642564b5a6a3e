// Package bootclock is a monotonic clock for leases. On Linux it keeps running
// while the system is suspended, unlike the clock of package time.
package bootclock
