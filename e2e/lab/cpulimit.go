package lab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
)

// cpuPeriodMicroseconds is the kernel's default period for CPU quotas, which the kubelet uses too.
const cpuPeriodMicroseconds = 100_000

// LimitAPIServerCPU gives the API server a CPU limit like that of a container, which also holds after a restart. It needs root.
func (c *ControlPlane) LimitAPIServerCPU(cores float64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	dir, err := cpuCgroup(fmt.Sprintf("fleet-lab-%d-%s", c.slot.number, apiServer))
	if err == nil {
		err = os.MkdirAll(dir, 0o755)
	}
	if err != nil {
		return fmt.Errorf("creating a cgroup for the API server of %s, which needs root: %w", c.Name, err)
	}
	c.apiServerCgroup = dir
	quotaFile := "cpu.cfs_quota_us"
	if _, unified := unifiedControllers(); unified {
		quotaFile = "cpu.max"
	}
	if err := writeNumber(filepath.Join(dir, quotaFile), int(cores*cpuPeriodMicroseconds)); err != nil {
		return fmt.Errorf("limiting the API server of %s to %g cores: %w", c.Name, cores, err)
	}
	return c.applyCPULimit()
}

// applyCPULimit moves the running API server into its cgroup, if it has one.
func (c *ControlPlane) applyCPULimit() error {
	if c.apiServerCgroup == "" {
		return nil
	}
	return writeNumber(filepath.Join(c.apiServerCgroup, "cgroup.procs"), c.state.Processes[apiServer].PID)
}

// cpuCgroup returns the directory for a new cgroup in the hierarchy that has the CPU controller.
func cpuCgroup(name string) (string, error) {
	dirs, err := newCgroups(name)
	if err != nil {
		return "", err
	}
	if _, unified := unifiedControllers(); unified {
		return dirs[0], os.WriteFile(filepath.Join(cgroupRoot, "cgroup.subtree_control"), []byte("+cpu"), 0o644)
	}
	for _, dir := range dirs {
		if _, err := os.Stat(filepath.Join(filepath.Dir(dir), "cpu.cfs_quota_us")); err == nil {
			return dir, nil
		}
	}
	return "", errors.New("no cgroup hierarchy supports CPU quotas")
}

func writeNumber(path string, number int) error {
	return os.WriteFile(path, []byte(strconv.Itoa(number)), 0o644)
}
