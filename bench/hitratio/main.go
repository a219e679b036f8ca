//go:build linux

// Command hitratio starts memcached and WeensyDB with the same memory limit, and memcached also
// with the same resident memory. It sends all of them the same requests, and compares their hit ratios.
//
//	go run ./hitratio -memory 64 -seeds 3
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"weensydb/bench/rival"
)

var (
	memory    = flag.Int("memory", 64, "memory of each server, in MiB")
	seeds     = flag.Int("seeds", 3, "number of seeds per workload")
	firstSeed = flag.Uint64("seed", 1, "first seed")
	only      = flag.String("only", "", "run only the workloads whose name contains this")
	memcached = flag.String("memcached", "memcached", "the `program` to compare with")
	source    = flag.String("source", "..", "WeensyDB's source `directory`")
)

func main() {
	flag.Parse()
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "hitratio:", err)
		os.Exit(1)
	}
}

func run() error {
	dir, err := os.MkdirTemp("", "hitratio")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	programs := rival.Programs{Source: *source, Memcached: *memcached}
	if err := programs.Build(dir); err != nil {
		return err
	}
	began := time.Now()
	t := &tournament{programs: programs, dir: dir}
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	if strings.Contains(floodName, *only) {
		if err := t.floodAll(w); err != nil {
			return err
		}
		w.Flush()
	}
	for _, sz := range allSizes {
		if !slices.ContainsFunc(workloads, workload.selected) {
			break
		}
		if err := t.playAll(w, sz); err != nil {
			return err
		}
		w.Flush()
	}
	fmt.Printf("%d seeds from %d; %.0f s\n", *seeds, *firstSeed, time.Since(began).Seconds())
	return nil
}

func (w workload) selected() bool { return strings.Contains(w.name, *only) }

// tournament plays every workload to every rival.
type tournament struct {
	programs rival.Programs
	rivals   []rival.Rival // for the current sizes
	dir      string
}

// playAll writes a table for values of one kind of size.
func (t *tournament) playAll(w *tabwriter.Writer, sz sizes) error {
	fit := *memory << 20 / (keyLen + sz.mean)
	full, err := t.enter(sz, fit)
	if err != nil {
		return err
	}
	fmt.Fprintf(w, "%s\t%s\n", sz.name, strings.Join(names(t.rivals), "\t"))
	writeFootprints(w, full)
	held := max(full[0].items, full[1].items)
	for _, load := range workloads {
		if !load.selected() {
			continue
		}
		ratios := make([][]float64, len(t.rivals))
		for seed := range uint64(*seeds) {
			next := load.keys(rand.New(rand.NewPCG(*firstSeed+seed, 0)), fit, held)
			keys := make([]uint64, (warmFor+playFor)*fit)
			for i := range keys {
				keys[i] = next()
			}
			if err := t.playEach(sz, keys, ratios); err != nil {
				return fmt.Errorf("%s: %w", load.name, err)
			}
		}
		fmt.Fprint(w, load.name)
		for _, r := range ratios {
			slices.Sort(r)
			fmt.Fprintf(w, "\t%.2f (%.2f to %.2f)", r[len(r)/2], r[0], r[len(r)-1])
		}
		fmt.Fprintln(w)
	}
	fmt.Fprintln(w)
	return nil
}

// playEach plays keys to all rivals at once and appends to the ratios of each.
func (t *tournament) playEach(sz sizes, keys []uint64, ratios [][]float64) error {
	errs := make([]error, len(t.rivals))
	var playing sync.WaitGroup
	for i, r := range t.rivals {
		playing.Go(func() {
			var ratio float64
			ratio, errs[i] = t.play(r, sz, keys)
			ratios[i] = append(ratios[i], 100*ratio)
		})
	}
	playing.Wait()
	return errors.Join(errs...)
}

// enter chooses the rivals and returns their footprints: those with the same limit, and memcached
// with the -m at which it takes as much anonymous, and as much resident memory as WeensyDB.
func (t *tournament) enter(sz sizes, fit int) (full []footprint, err error) {
	t.rivals = nil
	add := func(rivals ...rival.Rival) error {
		for _, r := range rivals {
			f, err := fill(r, t.dir, sz, fit)
			if err != nil {
				return fmt.Errorf("%s: %w", r.Name, err)
			}
			t.rivals, full = append(t.rivals, r), append(full, f)
		}
		return nil
	}
	if err := add(sameLimit(t.programs, *memory)...); err != nil {
		return nil, err
	}
	ours, theirs := full[0], full[1]
	raised := func(lacking int64) int { return *memory + int(math.Round(float64(lacking)/(1<<20))) }
	err = add(
		memcachedWith(t.programs, raised(ours.anonymous-theirs.anonymous), " (equal anonymous)"),
		memcachedWith(t.programs, raised(ours.resident-theirs.resident), " (equal resident)"),
	)
	return full, err
}

func writeFootprints(w io.Writer, full []footprint) {
	var items, anonymous, resident string
	for _, f := range full {
		items += fmt.Sprintf("\t%d", f.items)
		anonymous += fmt.Sprintf("\t%.1f", float64(f.anonymous)/(1<<20))
		resident += fmt.Sprintf("\t%.1f", float64(f.resident)/(1<<20))
	}
	fmt.Fprintf(w, "items held%s\nanonymous MiB%s\nresident MiB%s\n", items, anonymous, resident)
}

// How long a rival is warmed up and measured, in as many requests as items would
// fit the memory. Some 1 in 5 misses, so that the warm-up fills the memory and
// replaces much of what it holds.
const (
	warmFor = 4
	playFor = 2
)

// play returns the hit ratio of a rival.
func (t *tournament) play(r rival.Rival, sz sizes, keys []uint64) (ratio float64, err error) {
	s, err := start(r, t.dir)
	if err != nil {
		return 0, err
	}
	defer s.stop()
	warm := len(keys) / (warmFor + playFor) * warmFor
	before, err := s.play(keys[:warm], sz.of)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", r.Name, err)
	}
	o, err := s.play(keys[warm:], sz.of)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", r.Name, err)
	}
	if refused := before.refused + o.refused; refused > 0 {
		fmt.Fprintf(os.Stderr, "%s rejected %d sets\n", r.Name, refused)
	}
	return float64(o.hits) / float64(o.requests), nil
}

func names(rivals []rival.Rival) []string {
	var n []string
	for _, r := range rivals {
		n = append(n, r.Name)
	}
	return n
}
