//go:build linux

package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	keySize   = 16
	valueSize = 100
	many      = 64 // goroutines
)

// A workload reads and writes existing keys, all of which are equally popular.
type workload struct {
	name       string
	cache      bool
	goroutines int
	writeEvery int // 1 means only writes, and 0 only reads
	listed     int // the items after the key that a read lists, or before it if negative; 0 means a get
}

// The many writers come first, so that Pebble has begun to reuse its log files when there is only one.
var workloads = []workload{
	{"durable, one reader", false, 1, 0, 0},
	{"durable, list 20", false, 1, 0, 20},
	{"durable, list 20 in reverse", false, 1, 0, -20},
	{"durable, list 1,000", false, 1, 0, 1000},
	{"durable, 64 writers", false, many, 1, 0},
	{"durable, one writer", false, 1, 1, 0},
	{"cache, one reader", true, 1, 0, 0},
	{"cache, 64 goroutines, 10% writes", true, many, 10, 0},
}

// An item has an incompressible value that begins with its key.
type item struct {
	key   string
	value []byte
}

func keyOf(i int) string { return fmt.Sprintf("key:%0*d", keySize-len("key:"), i) }

func newValue(key string) []byte {
	value := make([]byte, valueSize)
	for i := copy(value, key); i < valueSize; i++ {
		value[i] = byte(rand.Uint32())
	}
	return value
}

// check reads a key, and verifies the value.
func (s *store) check(key string) error {
	value, err := s.get(key)
	if err == nil && (len(value) != valueSize || string(value[:keySize]) != key) {
		return fmt.Errorf("%s has the wrong value %q", key, value)
	}
	return err
}

// checkList lists the items next to a key, as workload.listed says, and verifies them.
func (s *store) checkList(from string, listed, items int) error {
	reverse, n := listed < 0, max(listed, -listed)
	got, previous, wrong := 0, from, false
	err := s.list(from, n, reverse, func(key string, value []byte) {
		inOrder := key != previous && key < previous == reverse
		wrong = wrong || !inOrder || len(value) != valueSize || string(value[:keySize]) != key
		got, previous = got+1, key
	})
	if got < n && reverse {
		wrong = wrong || previous != keyOf(0)
	} else if got < n {
		wrong = wrong || previous != keyOf(items-1)
	}
	if err == nil && (wrong || got > n) {
		return fmt.Errorf("the %d items from %s to %s are wrong", got, from, previous)
	}
	return err
}

// fill stores the items in the order of their keys.
func (s *store) fill(items int) error {
	const batchSize = 1000
	for first := 0; first < items; first += batchSize {
		var batch []item
		for i := first; i < min(first+batchSize, items); i++ {
			key := keyOf(i)
			batch = append(batch, item{key, newValue(key)})
		}
		var err error
		if s.load != nil {
			err = s.load(batch)
		} else {
			err = together(len(batch), func(i int) error { return s.set(batch[i].key, batch[i].value) })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// together calls f in n goroutines.
func together(n int, f func(i int) error) error {
	errs := make([]error, n)
	var running sync.WaitGroup
	for i := range n {
		running.Go(func() { errs[i] = f(i) })
	}
	running.Wait()
	return errors.Join(errs...)
}

// A keyStream is a sequence of random keys. Taking the next one allocates nothing and rarely misses the CPU's
// cache. It lies outside the heap, where it would make garbage collections less frequent.
type keyStream string

const keysPerItem = 4 // in a keyStream, so that 98% of the items occur

func newKeyStream(items int) (keyStream, error) {
	const access, private = unix.PROT_READ | unix.PROT_WRITE, unix.MAP_ANON | unix.MAP_PRIVATE
	b, err := unix.Mmap(-1, 0, items*keysPerItem*keySize, access, private)
	if err != nil {
		return "", err
	}
	random := rand.New(rand.NewPCG(1, 1))
	for at := 0; at < len(b); at += keySize {
		copy(b[at:], keyOf(random.IntN(items)))
	}
	return keyStream(unsafe.String(&b[0], len(b))), nil
}

// A round is one measurement.
type round struct {
	Operations int64
	Elapsed    time.Duration
	CPU        time.Duration // of the process
	Collector  time.Duration // the part of CPU that the garbage collector took, also on idle CPUs
	Resident   int           // bytes at the end, apart from the keyStream
}

// run applies w to s for a while.
func (w workload) run(s *store, keys keyStream, length time.Duration) (round, error) {
	var stop atomic.Bool
	var operations atomic.Int64
	finishCollection()
	cpu, collector, began := processTime(), collectorTime(), time.Now()
	time.AfterFunc(length, func() { stop.Store(true) })
	err := together(w.goroutines, func(int) error {
		n, err := w.loop(s, keys, &stop)
		operations.Add(int64(n))
		return err
	})
	r := round{Operations: operations.Load(), Elapsed: time.Since(began)}
	finishCollection()
	r.CPU, r.Collector = processTime()-cpu, collectorTime()-collector
	return r, err
}

// loop is the work of one goroutine. It returns the number of operations.
func (w workload) loop(s *store, keys keyStream, stop *atomic.Bool) (n int, err error) {
	set := s.set
	if w.goroutines > 1 && s.setTogether != nil {
		set = s.setTogether
	}
	value := newValue("")
	at := rand.IntN(len(keys)/keySize) * keySize
	for reads := 0; err == nil && !stop.Load(); n++ {
		key := string(keys[at : at+keySize])
		if at += keySize; at == len(keys) {
			at = 0
		}
		if reads++; reads == w.writeEvery {
			reads = 0
			copy(value, key)
			err = set(key, value)
		} else if w.listed != 0 {
			err = s.checkList(key, w.listed, len(keys)/keySize/keysPerItem)
		} else {
			err = s.check(key)
		}
	}
	return n, err
}

// finishCollection waits for a garbage collection in progress. If the process is suspended during one, the
// runtime counts the whole suspension as CPU time of the collector, so no round may include that collection.
func finishCollection() { debug.SetGCPercent(debug.SetGCPercent(-1)) }

func processTime() time.Duration {
	var now unix.Timespec
	unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &now)
	return time.Duration(now.Nano())
}

// collectorTime returns the runtime's estimate, which it updates at the end of each collection.
func collectorTime() time.Duration {
	sample := []metrics.Sample{{Name: "/cpu/classes/gc/total:cpu-seconds"}}
	metrics.Read(sample)
	return time.Duration(sample[0].Value.Float64() * float64(time.Second))
}
