package lab

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"syscall"
	"time"
)

const (
	slots = 64
	// firstPort and what follows lie below the kernel's ephemeral range (32768 and up): no client's outgoing connection
	// can take a port while its server is restarted.
	firstPort    = 21000
	portsPerSlot = 16
)

// The ports of a slot. The rest is for nodes.
const (
	portAPIServer = iota
	portEtcd
	portEtcdPeer
	portControllerManager
	portScheduler
	portKubelet // of the nodes' own addresses
	portsInUse
)

// slot is a number that one control plane of this machine has to itself: its ports and its service range follow from it.
//
// It is held by an abstract Unix socket (a file lock on macOS), which the kernel releases when the last process that
// has it open exits. etcd and the nodes inherit it, so the slot of a detached control plane stays taken.
type slot struct {
	number int
	lock   *os.File
}

// firstSlot is where the search for a free slot starts.
var firstSlot = 0

// UseSlotsFrom starts this process's search for a free slot at a number below 64. Call it from TestMain if the tests check
// slots that they have just released, because concurrent suites take the low ones at once.
func UseSlotsFrom(number int) { firstSlot = number }

// relockSlot takes the slot of a control plane that has just stopped. A killed process can look gone before the kernel has
// closed its files, so syscall.EADDRINUSE is returned only after a wait.
func relockSlot(number int) (*slot, error) {
	for deadline := time.Now().Add(2 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		if s, err := lockSlot(number); !errors.Is(err, syscall.EADDRINUSE) || time.Now().After(deadline) {
			return s, err
		}
	}
}

// takeSlot takes the preferred slot if it is free (a restart keeps its address), any other otherwise.
func takeSlot(preferred int) (*slot, error) {
	if preferred < 0 {
		preferred = firstSlot
	}
	var last error
	for i := range slots {
		s, err := trySlot((preferred + i) % slots)
		if err == nil {
			return s, nil
		}
		last = err
	}
	return nil, fmt.Errorf("all %d control plane slots on this machine are in use (scripts/lab down frees those of this checkout): %w", slots, last)
}

func trySlot(number int) (*slot, error) {
	s, err := lockSlot(number)
	if err != nil {
		return nil, err
	}
	for i := range portsInUse {
		if err := portIsFree(s.port(i)); err != nil {
			s.release()
			return nil, err
		}
	}
	return s, nil
}

func portIsFree(port int) error {
	listener, err := net.Listen("tcp", address(port))
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("port %d is used by another program", port)
	}
	if err != nil {
		return fmt.Errorf("port %d: %w", port, err)
	}
	return listener.Close()
}

func (s *slot) port(i int) int { return firstPort + s.number*portsPerSlot + i }

// serviceRange differs between the control planes of a machine, so that routes to services can live side by side.
func (s *slot) serviceRange() string { return fmt.Sprintf("10.%d.0.0/16", 128+s.number) }

// url is the API server's address: with nodes the one that Pods have, too.
func (s *slot) url(nodes int) string {
	if nodes == 0 {
		return "https://" + address(s.port(portAPIServer))
	}
	return "https://" + net.JoinHostPort(s.serviceAddress(), strconv.Itoa(kubernetesServicePort))
}

// files are what a process inherits that is to keep the slot taken when we are gone.
func (s *slot) files() []*os.File {
	if s.lock == nil {
		return nil
	}
	return []*os.File{s.lock}
}

func (s *slot) release() {
	if s.lock != nil {
		s.lock.Close()
		s.lock = nil
	}
}

func address(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
