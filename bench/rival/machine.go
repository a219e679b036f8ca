//go:build linux

package rival

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// Machine says when, and on what machine, the figures were made.
func Machine() string {
	var u unix.Utsname
	unix.Uname(&u)
	return fmt.Sprintf("%s. %d processors, %s, Linux %s", time.Now().UTC().Format(time.DateOnly),
		runtime.NumCPU(), cpuModel(), unix.ByteSliceToString(u.Release[:]))
}

// Revision names the commit of WeensyDB's source and the version of Go, or the program that was given instead.
func (p *Programs) Revision() string {
	if p.WeensyDB != "" && !p.built {
		return "WeensyDB program " + filepath.Base(p.WeensyDB)
	}
	commit, err := exec.Command("git", "-C", p.Source, "describe", "--always", "--dirty").Output()
	if err != nil {
		commit = []byte("of unknown revision")
	}
	build := "plain build"
	if p.Release {
		build = "release build"
	}
	return fmt.Sprintf("WeensyDB %s, %s, %s", strings.TrimSpace(string(commit)), build, runtime.Version())
}

var versionNumber = regexp.MustCompile(`\d+(\.\d+)+`)

// Version returns the first version number that a program prints for --version.
func Version(program string) string {
	out, _ := exec.Command(program, "--version").Output()
	return cmp.Or(string(versionNumber.Find(out)), "of unknown version")
}

// LoadAverage returns that of the last minute.
func LoadAverage() string {
	if proc, err := procfs.NewDefaultFS(); err == nil {
		if average, err := proc.LoadAvg(); err == nil {
			return fmt.Sprintf("%.2f", average.Load1)
		}
	}
	return "unknown"
}

// Stolen returns the CPU time that the host of a virtual machine has withheld since boot, per CPU.
func Stolen() time.Duration {
	if proc, err := procfs.NewDefaultFS(); err == nil {
		if stat, err := proc.Stat(); err == nil && len(stat.CPU) > 0 {
			return time.Duration(stat.CPUTotal.Steal / float64(len(stat.CPU)) * float64(time.Second))
		}
	}
	return 0
}

func cpuModel() string {
	if proc, err := procfs.NewDefaultFS(); err == nil {
		if cpus, _ := proc.CPUInfo(); len(cpus) > 0 && cpus[0].ModelName != "" {
			return cpus[0].ModelName
		}
	}
	return "unknown"
}

// Command returns a command line as one types it.
func Command(args ...string) string {
	words := make([]string, len(args))
	for i, w := range args {
		if strings.ContainsAny(w, " *'\"$") || w == "" {
			w = "'" + strings.ReplaceAll(w, "'", `'\''`) + "'"
		}
		words[i] = w
	}
	return strings.Join(words, " ")
}

// On runs f with the calling thread on one processor. What f starts stays there.
func On(processor int, f func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, only unix.CPUSet
	if err := unix.SchedGetaffinity(0, &before); err != nil {
		return err
	}
	only.Set(processor)
	if err := unix.SchedSetaffinity(0, &only); err != nil {
		return fmt.Errorf("processor %d: %w", processor, err)
	}
	defer unix.SchedSetaffinity(0, &before)
	return f()
}

// Stay keeps this process, with all of its threads, on one processor.
func Stay(processor int) error {
	var only unix.CPUSet
	only.Set(processor)
	if err := setAffinity(&only); err != nil {
		return fmt.Errorf("processor %d: %w", processor, err)
	}
	return nil
}

// allowed are the processors that this process had when it started.
var allowed = func() (set unix.CPUSet) {
	unix.SchedGetaffinity(0, &set) // an empty set makes Unpin fail
	return set
}()

// Unpin undoes Stay.
func Unpin() error { return setAffinity(&allowed) }

func setAffinity(set *unix.CPUSet) error {
	threads, err := procfs.AllThreads(os.Getpid())
	for _, thread := range threads {
		if err := unix.SchedSetaffinity(thread.PID, set); err != nil && err != unix.ESRCH { // ESRCH: it has exited
			return err
		}
	}
	return err
}
