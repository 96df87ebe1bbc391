package lab

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

const nodeNamespaces = unix.CLONE_NEWPID | unix.CLONE_NEWNS

// lockSlot takes a slot whatever its ports are used for; syscall.EADDRINUSE says that another has it.
func lockSlot(number int) (*slot, error) {
	name := "@fleet-lab-slot-" + strconv.Itoa(number)
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: name, Net: "unix"})
	if err != nil {
		return nil, err
	}
	lock, err := listener.File()
	listener.Close() // lock is a duplicate and holds on
	if err != nil {
		return nil, fmt.Errorf("slot %d: %w", number, err)
	}
	return &slot{number: number, lock: lock}, nil
}

// checkRights looks for the capabilities themselves: root in a container has few.
func checkRights() error {
	if os.Geteuid() != 0 {
		return errors.New("nodes need root: they create namespaces, mounts and a network bridge")
	}
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return fmt.Errorf("reading the capabilities of this process: %w", err)
	}
	_, after, _ := strings.Cut(string(status), "CapEff:")
	held, err := strconv.ParseUint(strings.TrimSpace(strings.SplitN(after, "\n", 2)[0]), 16, 64)
	if err != nil {
		return fmt.Errorf("reading the capabilities of this process: %w", err)
	}
	for name, bit := range map[string]int{"SYS_ADMIN": unix.CAP_SYS_ADMIN, "NET_ADMIN": unix.CAP_NET_ADMIN} {
		if held&(1<<bit) == 0 {
			return fmt.Errorf("nodes need the capability CAP_%s, which this root does not have (a container? run it privileged)", name)
		}
	}
	return nil
}
