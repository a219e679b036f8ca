// Package ssd stores the large values of a cache in files. It implements store.SSD.
//
// A file is a header block (file.go) and regions of equal size. Values are appended to a region in
// batches (write.go), read into buffers from which requests borrow them (read.go), and reclaimed a region
// at a time (reclaim.go). All I/O passes through the file's queues (queue.go). A record is
//
//	key length    1   0: padding up to the next block
//	value length  4
//	key, value
//
// The address and checksum of a value are only in its stub, in memory. Nothing that is read from a
// file is trusted, so no write needs an fsync.
package ssd

import (
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"weensydb/internal/base/bufpool"
	"weensydb/internal/base/lockcheck"
	"weensydb/internal/base/sys/disk"
	"weensydb/internal/storage/store"
)

// Options are the settings of a Store.
type Options struct {
	Config
	MaxItemSize int64 // bytes of key and value
	Logger      *slog.Logger

	// Intercept, if set, is given each operation, the path of its file, and the function that starts it. It is for tests.
	Intercept func(path string, op *disk.Op, start func(...*disk.Op))
}

// A Store is a set of open files. It is safe for concurrent use.
type Store struct {
	options Options
	run     uint64 // random
	files   []*file
	period  time.Duration // of a tick
	timeout int64         // ticks
	table   *store.Table
	pool    *bufpool.Pool // allocated apart, since it outlives the Store by two garbage collections

	quit    chan struct{}
	workers sync.WaitGroup // the clock and the reclaimers, which never block on a disk

	relocating sync.Mutex // held around Table.Relocate; guards source
	source     *file      // of the value that is being relocated

	mu lockcheck.Mutex // guards the rest; taken after the locks of the Table, and never held during I/O

	// Time is counted in ticks, so that a pause of the process is not taken for a slow disk.
	now      int64
	wakes    []func() // see unlock
	stats    Stats
	problems map[string]*problem
	regions  []*region // by number, with gaps; not changed after Restore
	sequence uint64    // of the newest region
	writer
	reader
}

// Open opens or creates the files of a valid Config. The Store is empty until Restore.
func Open(o Options) (*Store, error) {
	o.Config = o.withDefaults()
	s := &Store{options: o, run: rand.Uint64() | 1, quit: make(chan struct{}), problems: map[string]*problem{}}
	s.period = min(max(o.Timeout/4, time.Millisecond), 50*time.Millisecond)
	s.timeout = s.ticks(o.Timeout)
	s.pool = new(bufpool.Pool)
	s.reads = map[uint64]*read{}
	for i, spec := range o.Files {
		f, err := disk.OpenOwned(spec.Path, magic, "SSD file")
		if err != nil {
			return nil, errors.Join(err, s.closeFiles())
		}
		s.files = append(s.files, newFile(f, i, spec.Size))
	}
	for _, f := range s.files {
		if err := s.prepare(f); err != nil {
			return nil, errors.Join(err, s.closeFiles())
		}
	}
	s.divide(nil, nil)
	return s, nil
}

// Claim marks the files as used by this run, before it serves requests. Until then, a start that is
// interrupted leaves the saved state valid.
func (s *Store) Claim() (err error) {
	for _, f := range s.files {
		err = errors.Join(err, f.writeHeader(s.run))
	}
	return err
}

// Start starts the background work for the Table that uses s.
func (s *Store) Start(t *store.Table) {
	s.table = t
	s.workers.Go(s.keepTime)
	for _, f := range s.files {
		s.workers.Go(func() { s.serve(f.reclaimDue, func() { s.reclaim(f) }) })
		for _, q := range f.queues() {
			f.workers.Go(func() { s.serve(q.due, func() { s.startQueued(f, q) }) })
		}
	}
}

// SetBuffers limits the memory for values that are being read and for those that wait to be written,
// in bytes. The files get equal shares, each of which always allows one operation.
func (s *Store) SetBuffers(read, write int64) {
	s.mu.Lock()
	defer s.unlock()
	s.readLimit, s.writeLimit = read, write
	s.admitAll()
}

// A signal wakes one goroutine.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

// await reports false if s is closed first.
func (s *Store) await(c signal) bool {
	select {
	case <-c:
		return true
	case <-s.quit:
		return false
	}
}

func (s *Store) serve(due signal, work func()) {
	for s.await(due) {
		work()
	}
}

// unlock unlocks s and then calls s.wakes.
func (s *Store) unlock() {
	wakes := s.wakes
	s.wakes = nil
	s.mu.Unlock()
	for _, wake := range wakes {
		lockcheck.NoneHeld("wake")
		wake()
	}
}

func (s *Store) ticks(d time.Duration) int64 { return int64(d/s.period) + 1 }

func (s *Store) keepTime() {
	for ticks := time.Tick(s.period); ; {
		select {
		case <-s.quit:
			return
		case <-ticks:
			s.tick()
		}
	}
}

// tick enforces the timeouts and writes the log.
func (s *Store) tick() {
	s.mu.Lock()
	defer s.unlock()
	s.now++
	for _, f := range s.files {
		s.markOverdue(f)
		s.unpark(f)
	}
	s.expireReads()
	s.resumeWriters()
	s.logProblems()
}

// A problem is a kind of failure, which is logged at most once per logInterval.
type problem struct {
	count int   // since it was last logged
	err   error // the latest
	next  int64 // the first tick at which it may be logged again
}

const logInterval = time.Minute

// report counts a failure and has it logged.
func (s *Store) report(counter *uint64, message string, err error) {
	*counter++
	p := s.problems[message]
	if p == nil {
		p = new(problem)
		s.problems[message] = p
	}
	p.count, p.err = p.count+1, err
}

func (s *Store) logProblems() {
	for message, p := range s.problems {
		if p.count > 0 && s.now >= p.next {
			count, err := p.count, p.err
			s.wakes = append(s.wakes, func() { s.options.Logger.Warn(message, "count", count, "err", err) })
			p.count, p.next = 0, s.now+s.ticks(logInterval)
		}
	}
}

// closeTimeout is the minimum time that Close waits for the disks. The save of the cache follows it.
const closeTimeout = 3 * time.Second

// Close writes the buffered values and closes the files. The Table must be idle, and is not used afterwards.
func (s *Store) Close() (err error) {
	close(s.quit)
	s.workers.Wait()
	s.mu.Lock()
	for _, f := range s.files {
		for i := range f.streams {
			s.seal(&f.streams[i])
		}
	}
	s.mu.Unlock()
	results := make([]chan error, len(s.files))
	for i, f := range s.files {
		results[i] = make(chan error, 1)
		go func() {
			s.flush(f)
			results[i] <- f.close()
		}()
	}
	expired := make(chan struct{})
	defer time.AfterFunc(max(closeTimeout, s.options.Timeout), func() { close(expired) }).Stop()
	for i, f := range s.files {
		select {
		case failure := <-results[i]:
			err = errors.Join(err, failure)
		case <-expired:
			if len(results[i]) == 0 {
				s.releaseUnwritten(f)
				err = errors.Join(err, fmt.Errorf("cannot close the SSD file %s: the disk does not respond", f.Name()))
			}
		}
	}
	return err
}

func (s *Store) closeFiles() (err error) {
	for _, f := range s.files {
		err = errors.Join(err, f.close())
	}
	return err
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksum has a CRC-32C for each half of a value. A single one would be the same for all values
// that end with their own.
func checksum(length uint32, parts ...[]byte) uint64 {
	var first, second uint32
	left := int(length / 2)
	for _, p := range parts {
		n := min(left, len(p))
		first, second, left = crc32.Update(first, castagnoli, p[:n]), crc32.Update(second, castagnoli, p[n:]), left-n
	}
	return uint64(first)<<32 | uint64(second)
}
