package serve

import (
	"io/fs"
	"path"
	"strconv"
	"strings"
)

// memoryHigh returns the lowest memory.high of the process's cgroup (version 2) and of its visible
// ancestors, in bytes, or 0 if there is none. root is the root of the file system.
func memoryHigh(root fs.FS) (lowest int64) {
	read := func(name string) string {
		content, _ := fs.ReadFile(root, strings.TrimPrefix(name, "/")) // a missing file sets no limit
		return string(content)
	}
	_, group, _ := strings.Cut("\n"+read("/proc/self/cgroup"), "\n0::")
	group, _, _ = strings.Cut(group, "\n")
	if !path.IsAbs(group) || path.Clean(group) != group { // ".." leads out of the cgroup namespace
		return 0
	}
	for line := range strings.Lines(read("/proc/self/mountinfo")) {
		fields := strings.Fields(line)
		if !strings.Contains(line, " - cgroup2 ") || len(fields) < 5 {
			continue
		}
		mountRoot, mountPoint := fields[3], fields[4]
		below, isVisible := strings.CutPrefix(group+"/", strings.TrimSuffix(mountRoot, "/")+"/")
		if !isVisible {
			continue
		}
		dir := mountPoint
		for name := range strings.SplitSeq("/"+below, "/") {
			dir = path.Join(dir, name)
			text := strings.TrimSpace(read(path.Join(dir, "memory.high")))
			if high, err := strconv.ParseInt(text, 10, 64); err == nil && high > 0 { // otherwise "max"
				lowest = lowerLimit(lowest, high)
			}
		}
	}
	return lowest
}
