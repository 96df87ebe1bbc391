package worker

import (
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"github.com/rancher/fleet/pkg/common/heapgrowth"
)

// A worker exits with one of these codes when it exceeds a limit.
const exitCPU, exitMemory = 71, 72

const checkInterval = 5 * time.Millisecond

// The heap grows by heapHeadroom between two garbage collections, within these percentages of its live size. Small tasks are then
// fast, and large ones need little more memory than their data.
const (
	heapHeadroom                 = 24 << 20
	minHeapGrowth, maxHeapGrowth = 30, 300
)

// server is the worker's end of the connection.
type server struct {
	*connection
	// mu lets a task ask and log from several goroutines.
	mu     sync.Mutex
	logged int
}

// serve runs one task at a time, and exits when the parent closes the pipe.
func serve(marker string) {
	s := &server{connection: newConnection(marker, os.Stdin, os.Stdout)}
	log.SetOutput(s)
	log.SetFlags(0)
	for {
		if err := s.serveOne(); err != nil {
			os.Exit(1)
		}
	}
}

func (s *server) serveOne() error {
	if err := s.send(ready, nil); err != nil {
		return err
	}
	var r request
	_, header, headerErr := s.receive()
	_, input, inputErr := s.receive()
	if err := errors.Join(headerErr, inputErr, json.Unmarshal(header, &r)); err != nil {
		return err
	}
	s.logged = 0
	stop := enforce(r.Limits)
	output, err := s.run(r.Task, input)
	stop()
	err = s.reply(output, err)
	// One task's garbage must not count against the next.
	if usedMemory() > r.Limits.MemoryMiB<<20/4 {
		debug.FreeOSMemory()
	}
	return err
}

func (s *server) run(task string, input []byte) (_ []byte, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("internal error in %s: %v", task, cause)
		}
	}()
	out, err := tasks[task](input, s.ask)
	if err != nil {
		return nil, err
	}
	return json.Marshal(out)
}

func (s *server) ask(text string) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.send(question, []byte(text)); err != nil {
		return nil, err
	}
	kind, answer, err := s.receive()
	if kind == failure {
		return nil, errors.New(string(answer))
	}
	return answer, err
}

// Write passes an entry of the standard logger to the parent.
func (s *server) Write(entry []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.logged += len(entry); s.logged > maxPrinted {
		return len(entry), nil
	}
	return len(entry), s.send(logEntry, entry)
}

// enforce exits the process if it exceeds a limit before stop is called.
func enforce(l limits) (stop func()) {
	memory, deadline := l.MemoryMiB<<20, usedCPU()+l.CPU
	// The garbage collector works harder before the limit is reached. A stack is copied in one step, which no check can interrupt.
	debug.SetMemoryLimit(memory * 3 / 4)
	debug.SetMaxStack(int(memory / 4))
	done := make(chan struct{})
	go func() {
		ticker := time.NewTicker(checkInterval)
		defer ticker.Stop()
		growth, checkedCPU := maxHeapGrowth, usedCPU()
		for {
			select {
			case <-done:
				return
			case <-ticker.C:
			}
			if wanted := heapGrowth(); wanted != growth {
				growth = wanted
				debug.SetGCPercent(growth)
			}
			// Saving memory must not fail a task, so the limit is extended by about what the additional collections cost.
			cpu := usedCPU()
			deadline += (cpu - checkedCPU) * time.Duration(maxHeapGrowth-growth) / (2 * maxHeapGrowth)
			checkedCPU = cpu
			switch {
			case usedMemory() > memory:
				os.Exit(exitMemory)
			case cpu > deadline:
				os.Exit(exitCPU)
			}
		}
	}()
	return func() {
		done <- struct{}{}
		debug.SetGCPercent(maxHeapGrowth)
	}
}

// heapGrowth returns the value of GOGC for the heap's current size.
func heapGrowth() int {
	return heapgrowth.Policy{Headroom: heapHeadroom, MinPercent: minHeapGrowth, MaxPercent: maxHeapGrowth}.Percent(heapgrowth.LiveBytes())
}

// usedMemory counts a large allocation before its pages are written.
func usedMemory() int64 {
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(samples)
	return int64(samples[0].Value.Uint64() - samples[1].Value.Uint64())
}
