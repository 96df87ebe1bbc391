package proc

import (
	"fmt"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// macOS has neither namespaces nor a parent-death signal.
func processAttributes(Spec) *syscall.SysProcAttr { return &syscall.SysProcAttr{} }

// handle is a PID, because macOS has no pidfd.
type handle int

func openHandle(pid int) (handle, error) {
	if pid <= 0 { // kill(2) would signal a whole process group
		return 0, unix.EINVAL
	}
	return handle(pid), nil
}

func (handle) close() {}

func (h handle) signal(sig unix.Signal) error { return unix.Kill(int(h), sig) }

func (h handle) exitsWithin(limit time.Duration) (bool, error) {
	const zombie = 5 // SZOMB in sys/proc.h
	time.Sleep(limit)
	found, err := unix.SysctlKinfoProcSlice("kern.proc.pid", int(h))
	if err != nil {
		return false, err
	}
	return len(found) == 0 || found[0].Proc.P_stat == zombie, nil
}

func commandLine(pid int) ([]byte, error) { return unix.SysctlRaw("kern.procargs2", pid) }

func identify(pid int) (Identity, error) {
	info, err := unix.SysctlKinfoProc("kern.proc.pid", pid)
	if err != nil {
		return Identity{}, fmt.Errorf("process %d: %w", pid, err)
	}
	return Identity{PID: pid, Started: uint64(info.Proc.P_starttime.Nano() / 1000)}, nil
}
