package alarm

import (
	"os"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// timerFile is a timerfd, which the network poller treats like a socket. Its system calls never
// block, so they bypass the scheduler, which would wake the monitor thread.
type timerFile struct {
	fd   uintptr
	file *os.File
}

// inKernel returns nil if the kernel has no timer to give. Its goroutine ends with Stop.
func inKernel(f func()) Alarm {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil
	}
	t := timerFile{uintptr(fd), os.NewFile(uintptr(fd), "alarm")}
	raw, _ := t.file.SyscallConn() // it fails only for a nil file
	go func() {
		_ = raw.Read(func(fd uintptr) (done bool) {
			var expirations uint64
			_, _, errno := unix.RawSyscall(unix.SYS_READ, fd, uintptr(unsafe.Pointer(&expirations)), unsafe.Sizeof(expirations))
			if errno == 0 {
				f()
			}
			return false
		})
	}()
	return t
}

func (t timerFile) Reset(d time.Duration) bool {
	once := unix.ItimerSpec{Value: unix.NsecToTimespec(d.Nanoseconds())}
	_, _, errno := unix.RawSyscall6(unix.SYS_TIMERFD_SETTIME, t.fd, 0, uintptr(unsafe.Pointer(&once)), 0, 0, 0)
	return errno == 0
}

func (t timerFile) Stop() bool { return t.file.Close() == nil }
