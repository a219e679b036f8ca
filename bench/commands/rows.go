//go:build linux

package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/internal/clients/load"
)

// A row is a command that is timed on a data set.
type row struct {
	command string
	data    dataSet
	repeats int                                // of each round
	prepare func(*site, context.Context) error // may be nil
	measure func(*site, context.Context) (time.Duration, error)
}

// A dataSet has items whose values are random text.
type dataSet struct{ items, valueSize int }

func rows(items int) []row {
	many, few, large := dataSet{items, 100}, dataSet{100, 100}, dataSet{items / 1000, 100_000}
	return []row{
		{"import", many, 1, nil, (*site).timeImport},
		{"import of an export", many, 1, (*site).useExport, (*site).timeImport},
		{"import", few, 3, nil, (*site).timeImport},
		{"import", large, 1, nil, (*site).timeImport},
		{"export", many, 1, (*site).fill, (*site).timeExport},
		{"export", large, 1, (*site).fill, (*site).timeExport},
		{"get", few, 40, (*site).fill, (*site).timeGet},
	}
}

func (r row) name() string {
	items, size := load.Number(float64(r.data.items), 0), load.Number(float64(r.data.valueSize), 0)
	return fmt.Sprintf("%s, %s items of %s bytes", r.command, items, size)
}

func keyOf(i int) string { return fmt.Sprintf("key:%08d", i) }

// write creates the input of an import.
func (d dataSet) write(name, itemFormat string) error {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	out := bufio.NewWriter(f)
	source := rand.NewChaCha8([32]byte{})
	random := make([]byte, d.valueSize)
	for i := range d.items {
		source.Read(random)
		key, value := keyOf(i), base64.URLEncoding.EncodeToString(random)[:d.valueSize]
		fmt.Fprintf(out, itemFormat, key, value, len(key), len(value))
	}
	return errors.Join(out.Flush(), f.Sync(), f.Close())
}

// A site has the files and the server of one tool for one row.
type site struct {
	tool
	data    dataSet
	dir     string
	running *rival.Server // or nil
}

func (s *site) input() string   { return filepath.Join(s.dir, "input") }
func (s *site) output() string  { return filepath.Join(s.dir, "output") }
func (s *site) dataDir() string { return filepath.Join(s.dir, "data") }

// open writes the input in a new directory under parent.
func (s *site) open(parent string) (err error) {
	s.dir, err = os.MkdirTemp(parent, "")
	if err != nil {
		return err
	}
	return s.data.write(s.input(), s.itemFormat)
}

func (s *site) close() {
	s.stop()
	os.RemoveAll(s.dir)
}

// stop ends the server and deletes its data.
func (s *site) stop() {
	if s.running == nil {
		return
	}
	s.running.End(syscall.SIGKILL)
	s.running = nil
	os.RemoveAll(s.dataDir()) // if this fails, so does the next start
}

// start starts an empty server, and returns the time that an import into it takes.
func (s *site) start(ctx context.Context) (time.Duration, error) {
	input, err := os.Open(s.input())
	if err != nil {
		return 0, err
	}
	defer input.Close()
	if err := os.Mkdir(s.dataDir(), 0o700); err != nil {
		return 0, err
	}
	s.running, err = s.server.Start(s.dataDir(), rival.StartTimeout)
	if err != nil {
		return 0, err
	}
	if err := s.running.AwaitFiles(ctx, time.Minute); err != nil {
		return 0, err
	}
	took, _, err := s.execute(ctx, input, s.load)
	if err != nil {
		return 0, err
	}
	if items, err := s.running.Items(); err != nil || items != s.data.items {
		return 0, fmt.Errorf("%s has %d items of %d (error: %v)", s.server.Name, items, s.data.items, err)
	}
	return took, nil
}

// fill starts a server with the items, and waits until it is idle.
func (s *site) fill(ctx context.Context) error {
	if _, err := s.start(ctx); err != nil {
		return err
	}
	return s.running.AwaitFiles(ctx, time.Minute)
}

// useExport replaces the input with an export, which has more fields.
func (s *site) useExport(ctx context.Context) error {
	if !s.loadsSaved {
		return nil
	}
	defer s.stop()
	if err := s.fill(ctx); err != nil {
		return err
	}
	if _, err := s.timeExport(ctx); err != nil {
		return err
	}
	return os.Rename(s.output(), s.input())
}

func (s *site) timeImport(ctx context.Context) (time.Duration, error) {
	defer s.stop()
	return s.start(ctx)
}

func (s *site) timeExport(ctx context.Context) (time.Duration, error) {
	if err := os.RemoveAll(s.output()); err != nil {
		return 0, err
	}
	took, _, err := s.execute(ctx, nil, s.save, s.output())
	return took, err
}

func (s *site) timeGet(ctx context.Context) (time.Duration, error) {
	took, out, err := s.execute(ctx, nil, "get", keyOf(0))
	if err == nil && len(bytes.TrimSpace(out)) != s.data.valueSize {
		err = fmt.Errorf("%s printed %q", s.program, out)
	}
	return took, err
}

// execute runs the tool, and returns its time and its output.
func (s *site) execute(ctx context.Context, input io.Reader, command ...string) (time.Duration, []byte, error) {
	cmd := exec.CommandContext(ctx, s.program, s.args(s.running.Target().Address, command)...)
	cmd.Stdin = input
	began := time.Now()
	out, err := cmd.CombinedOutput()
	if err != nil {
		return 0, nil, fmt.Errorf("%v: %w\n%s", cmd, err, out)
	}
	return time.Since(began), out, nil
}
