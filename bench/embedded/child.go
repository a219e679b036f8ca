//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime/debug"
	"runtime/pprof"
	"slices"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
)

// Each store runs in a process of its own, so that it has its own heap and garbage collector. This variable
// holds the job of such a process.
const childVariable = "WEENSYDB_BENCH_EMBEDDED"

// A job says which store a child opens.
type job struct {
	Candidate int
	Dir       string
	Items     int
	Fill      bool
}

// A start is a child's first report.
type start struct {
	Open     time.Duration // until the first get has returned, unless the child has filled the store
	Resident int           // bytes, after every item has been read, and the garbage has been collected
}

// An order asks a child for a round.
type order struct {
	Workload string // its name, because a baseline may list the workloads in another order
	Length   time.Duration
	Profile  string // a file for a CPU profile, or ""
}

// serve is the main function of a child. It obeys orders until its input ends.
func serve(encodedJob string) (err error) {
	var j job
	if err := json.Unmarshal([]byte(encodedJob), &j); err != nil {
		return err
	}
	began := time.Now()
	s, err := candidates[j.Candidate].open(j.Dir, j.Items)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.close()) }()
	if j.Fill {
		if err := s.fill(j.Items); err != nil {
			return err
		}
	}
	report, err := s.warm(j.Items, began)
	if err != nil {
		return err
	}
	keys, err := newKeyStream(j.Items)
	if err != nil {
		return err
	}
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for err = out.Encode(report); err == nil; {
		var o order
		if in.Decode(&o) != nil {
			return nil
		}
		var r round
		if r, err = o.obey(s, keys); err == nil {
			err = out.Encode(r)
		}
	}
	return err
}

// warm reads every item of a store whose opening began at the given time.
func (s *store) warm(items int, began time.Time) (report start, err error) {
	for i := range items {
		if err := s.check(keyOf(i)); err != nil {
			return report, err
		}
		if i == 0 {
			report.Open = time.Since(began)
		}
	}
	debug.FreeOSMemory()
	report.Resident, err = resident()
	return report, err
}

// resident returns the memory of this process in bytes, which includes mapped files.
func resident() (int, error) {
	self, err := procfs.Self()
	if err != nil {
		return 0, err
	}
	stat, err := self.Stat()
	return stat.ResidentMemory(), err
}

func (o order) obey(s *store, keys keyStream) (round, error) {
	if o.Profile != "" {
		f, err := os.Create(o.Profile)
		if err != nil {
			return round{}, err
		}
		defer f.Close()
		if err := pprof.StartCPUProfile(f); err != nil {
			return round{}, err
		}
		defer pprof.StopCPUProfile()
	}
	i := slices.IndexFunc(workloads, func(w workload) bool { return w.name == o.Workload })
	if i < 0 {
		return round{}, fmt.Errorf("unknown workload %q", o.Workload)
	}
	r, err := workloads[i].run(s, keys, o.Length)
	if err != nil {
		return r, err
	}
	r.Resident, err = resident()
	r.Resident -= len(keys)
	return r, err
}

// A child is the process of a store. It is suspended between orders, so that its background work, such as
// a compaction, slows only its own rounds.
type child struct {
	cmd    *exec.Cmd
	orders io.WriteCloser
	out    *json.Decoder
	start  start
}

func startChild(ctx context.Context, program string, j job) (*child, error) {
	encodedJob, err := json.Marshal(j)
	if err != nil {
		return nil, err
	}
	c := &child{cmd: exec.CommandContext(ctx, program)}
	c.cmd.Env = append(os.Environ(), childVariable+"="+string(encodedJob))
	c.cmd.Stderr = os.Stderr
	c.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} // a suspended child cannot exit by itself
	if c.orders, err = c.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := c.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := c.cmd.Start(); err != nil {
		return nil, err
	}
	c.out = json.NewDecoder(out)
	if err := c.receive(&c.start); err != nil {
		return nil, errors.Join(err, c.stop())
	}
	return c, nil
}

// receive waits for a report, and then suspends the child.
func (c *child) receive(report any) error {
	if err := c.out.Decode(report); err != nil {
		return fmt.Errorf("no report from its process: %w", err)
	}
	return c.cmd.Process.Signal(syscall.SIGSTOP)
}

func (c *child) measure(o order) (r round, err error) {
	if err := c.cmd.Process.Signal(syscall.SIGCONT); err != nil {
		return r, err
	}
	if err := json.NewEncoder(c.orders).Encode(o); err != nil {
		return r, err
	}
	err = c.receive(&r)
	return r, err
}

// stop closes the store. Later calls do nothing.
func (c *child) stop() error {
	if c.cmd.ProcessState != nil {
		return nil
	}
	c.orders.Close()
	c.cmd.Process.Signal(syscall.SIGCONT) // Wait reports a child that has failed
	return c.cmd.Wait()
}
