package proc

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Identity names one process for good: ids are used again, the start time with the id is not before the next boot.
type Identity struct {
	PID int `json:"pid"`
	// Started is in clock ticks since boot on Linux, and in microseconds since 1970 on macOS.
	Started uint64 `json:"started"`
}

// Running says whether the process of this identity is alive and has mark in its command line (a zombie has none).
func (id Identity) Running(mark string) bool {
	if id.PID <= 0 {
		return false
	}
	now, err := identify(id.PID)
	if err != nil || now != id {
		return false
	}
	command, err := commandLine(id.PID)
	return err == nil && bytes.Contains(command, []byte(mark))
}

// Signal sends a signal to the process. One that has ended, or is not the recorded one any more, is an error.
func (id Identity) Signal(mark string, sig unix.Signal) error {
	h, err := openHandle(id.PID)
	if err == nil {
		defer h.close()
	}
	if err != nil || !id.Running(mark) {
		return fmt.Errorf("process %d is not running", id.PID)
	}
	if err := h.signal(sig); err != nil {
		return fmt.Errorf("%s to process %d: %w", unix.SignalName(sig), id.PID, err)
	}
	return nil
}

// End asks the process to end and kills it after the grace; it waits until the process is gone. A process that is not the
// recorded one any more is left alone.
func (id Identity) End(ctx context.Context, mark string, grace time.Duration) error {
	// The handle is taken before the check, so that what was checked is what gets the signal.
	h, err := openHandle(id.PID)
	if errors.Is(err, unix.ESRCH) || errors.Is(err, unix.EINVAL) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("process %d: %w", id.PID, err)
	}
	defer h.close()
	if !id.Running(mark) {
		return nil
	}
	if err := h.signal(unix.SIGTERM); err != nil && !errors.Is(err, unix.ESRCH) {
		return fmt.Errorf("SIGTERM to process %d: %w", id.PID, err)
	}
	ended, err := waitForEnd(ctx, h, grace)
	if ended || err != nil {
		return err
	}
	if err := h.signal(unix.SIGKILL); err != nil && !errors.Is(err, unix.ESRCH) {
		return fmt.Errorf("SIGKILL to process %d: %w", id.PID, err)
	}
	ended, err = waitForEnd(ctx, h, 10*time.Second)
	if err == nil && !ended {
		err = fmt.Errorf("process %d outlives SIGKILL", id.PID)
	}
	return err
}

// waitForEnd reports whether the process exits within the limit.
func waitForEnd(ctx context.Context, h handle, limit time.Duration) (bool, error) {
	deadline := time.Now().Add(limit)
	for {
		if err := ctx.Err(); err != nil {
			return false, context.Cause(ctx)
		}
		left := time.Until(deadline)
		if left <= 0 {
			return false, nil
		}
		// Short turns, to notice the end of ctx.
		exited, err := h.exitsWithin(min(left, 100*time.Millisecond))
		if err != nil && !errors.Is(err, syscall.EINTR) {
			return false, fmt.Errorf("waiting for a process to exit: %w", err)
		}
		if exited {
			return true, nil
		}
	}
}
