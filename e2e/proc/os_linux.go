package proc

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

func processAttributes(spec Spec) *syscall.SysProcAttr {
	attributes := &syscall.SysProcAttr{Cloneflags: spec.Namespaces}
	if !spec.Detached {
		attributes.Pdeathsig = syscall.SIGKILL
	}
	return attributes
}

// handle is a pidfd, which keeps referring to the same process when its PID is reused.
type handle int

func openHandle(pid int) (handle, error) {
	fd, err := unix.PidfdOpen(pid, 0)
	return handle(fd), err
}

func (h handle) close() { _ = unix.Close(int(h)) }

func (h handle) signal(sig unix.Signal) error { return unix.PidfdSendSignal(int(h), sig, nil, 0) }

func (h handle) exitsWithin(limit time.Duration) (bool, error) {
	n, err := unix.Poll([]unix.PollFd{{Fd: int32(h), Events: unix.POLLIN}}, int(limit.Milliseconds())+1)
	return n > 0, err
}

func commandLine(pid int) ([]byte, error) { return os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) }

// identify reads a process's identity from /proc, also that of one that has ended and was not waited for.
func identify(pid int) (Identity, error) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return Identity{}, fmt.Errorf("process %d: %w", pid, err)
	}
	// The second field is the name, in brackets, and may contain anything. The third is the state, the 22nd the start.
	end := bytes.LastIndexByte(stat, ')')
	fields := strings.Fields(string(stat[end+1:]))
	if end < 0 || len(fields) < 20 {
		return Identity{}, fmt.Errorf("process %d: /proc/%d/stat is not understood", pid, pid)
	}
	started, err := strconv.ParseUint(fields[19], 10, 64)
	if err != nil {
		return Identity{}, fmt.Errorf("process %d: start time: %w", pid, err)
	}
	return Identity{PID: pid, Started: started}, nil
}
