// Package ssd stores the large values of a cache in files. It implements store.SSD.
//
// A file is a header block and regions of equal size. Values are appended to a region in batches
// (write.go), read into buffers from which requests borrow them (read.go), and reclaimed a region at
// a time (reclaim.go). A record is
//
//	key length    1   0: padding up to the next block
//	value length  4
//	key, value
//
// The address and checksum of a value are only in its stub, in memory. Nothing that is read from a
// file is trusted, so no write needs an fsync.
package ssd

import (
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"weensydb/internal/bufpool"
	"weensydb/internal/counters"
	"weensydb/internal/disk"
	"weensydb/lockcheck"
	"weensydb/store"
)

// The header block has magic and the ID of the last run that has used the file.
const (
	magic      = "WeensyDB values\n"
	headerSize = disk.DirectBlock
)

// Options are the settings of a Store.
type Options struct {
	Config
	Logger *slog.Logger

	// Intercept, if set, is given each operation and the function that starts it. It is for tests.
	Intercept func(op *disk.Op, start func(...*disk.Op))
}

// A Store is a set of open files. It is safe for concurrent use.
type Store struct {
	options    Options
	run        uint64 // random
	files      []*file
	regionSize int
	period     time.Duration // of a tick
	timeout    int64         // ticks
	table      *store.Table
	pool       *bufpool.Pool // allocated apart, since it outlives the Store by two garbage collections

	quit      chan struct{}
	workers   sync.WaitGroup
	inFlight  sync.WaitGroup // operations
	reclaimer sync.WaitGroup

	mu lockcheck.Mutex // guards the rest; taken after the locks of the Table, and never held during I/O

	// Time is counted in ticks, so that a pause of the process is not taken for a slow disk.
	now      int64
	wakes    []func() // see unlock
	stats    counters.SSD
	problems map[string]*problem
	space
	writer
	reader
}

type file struct {
	disk.Owned
	async   *disk.Async
	lastRun uint64 // from the header; 0 in a new file

	fileReads // guarded by Store.mu
}

// Open opens or creates the files of a valid Config. The Store is empty until Restore.
func Open(o Options) (*Store, error) {
	o.Config = o.withDefaults()
	s := &Store{options: o, run: rand.Uint64() | 1, regionSize: int(o.regionSize()), quit: make(chan struct{}), problems: map[string]*problem{}}
	s.period = min(max(o.Timeout/4, time.Millisecond), 50*time.Millisecond)
	s.timeout = s.ticks(o.Timeout)
	s.pool = new(bufpool.Pool)
	s.reads = map[uint64]*read{}
	s.readsDue, s.writesDue, s.reclaimDue, s.written = newSignal(), newSignal(), newSignal(), newSignal()
	for _, spec := range o.Files {
		f, err := disk.OpenOwned(spec.Path, magic, "SSD file")
		if err != nil {
			return nil, errors.Join(err, s.closeFiles())
		}
		s.files = append(s.files, &file{Owned: f})
	}
	for i, f := range s.files {
		if err := s.prepare(f, o.Files[i].Size); err != nil {
			return nil, errors.Join(err, s.closeFiles())
		}
	}
	s.divide()
	return s, nil
}

// prepare reads or creates the header of f, and sets its size. The file is sparse until it is written.
func (s *Store) prepare(f *file, size int64) error {
	var run [8]byte
	if _, err := f.ReadAt(run[:], int64(len(magic))); err == nil {
		f.lastRun = binary.LittleEndian.Uint64(run[:])
	} else {
		disk.OverwriteInPlace(f.File)
		if free, _ := disk.Space(disk.Parent(f.Name())); free > 0 && free < size {
			s.options.Logger.Warn("the disk has less free space than the SSD file may use", "file", f.Name(), "size", size, "free", free)
		}
		if err := f.writeHeader(0); err != nil {
			return err
		}
	}
	if err := f.Truncate(size); err != nil {
		return err
	}
	f.async = disk.NewAsync(f.File)
	return nil
}

// Claim marks the files as used by this run, before it serves requests. Until then, a start that is
// interrupted leaves the saved state valid.
func (s *Store) Claim() (err error) {
	for _, f := range s.files {
		err = errors.Join(err, f.writeHeader(s.run))
	}
	return err
}

func (f *file) writeHeader(run uint64) error {
	_, err := f.WriteAt(binary.LittleEndian.AppendUint64([]byte(magic), run), 0)
	return cmp.Or(err, f.Sync())
}

// Start starts the background work for the Table that uses s.
func (s *Store) Start(t *store.Table) {
	s.table = t
	s.workers.Go(func() { s.serve(s.readsDue, s.startReads) })
	s.workers.Go(func() { s.serve(s.writesDue, s.startWrites) })
	s.workers.Go(s.keepTime)
	s.reclaimer.Go(func() { s.serve(s.reclaimDue, s.reclaim) })
}

// SetBuffers limits the memory for values that are being read and for those that wait to be written,
// in bytes. Each limit always allows one operation.
func (s *Store) SetBuffers(read, write int64) {
	s.mu.Lock()
	defer s.unlock()
	s.readLimit, s.writeLimit = read, write
	s.admitQueued()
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

// start starts operations, whose Done must call s.inFlight.Done.
func (s *Store) start(f *file, ops ...*disk.Op) {
	lockcheck.NoneHeld("SSD I/O")
	s.inFlight.Add(len(ops))
	if s.options.Intercept == nil {
		f.async.Start(ops...)
		return
	}
	for _, op := range ops {
		s.options.Intercept(op, f.async.Start)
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

// keepTime enforces the timeouts and writes the log.
func (s *Store) keepTime() {
	for tick := time.Tick(s.period); ; {
		select {
		case <-s.quit:
			return
		case <-tick:
		}
		s.mu.Lock()
		s.now++
		s.expireReads()
		s.unpark()
		s.resumeWriters()
		s.logProblems()
		s.unlock()
	}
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

// closeTimeout is the minimum time that Close waits for the disk.
const closeTimeout = 10 * time.Second

// Close writes the buffered values and closes the files. The Table must be idle, and is not used afterwards.
func (s *Store) Close() error {
	close(s.quit)
	s.reclaimer.Wait()
	s.mu.Lock()
	for i := range s.streams {
		s.seal(&s.streams[i])
	}
	s.mu.Unlock()
	closed := make(chan error, 1)
	go func() {
		s.workers.Wait()
		s.startWrites()
		s.inFlight.Wait()
		s.Claim() // in case a header was damaged; the next start would refuse the file
		closed <- s.closeFiles()
	}()
	select {
	case err := <-closed:
		return err
	case <-time.After(max(closeTimeout, s.options.Timeout)):
		return errors.New("cannot close the SSD file: the disk does not respond")
	}
}

func (s *Store) closeFiles() (err error) {
	for _, f := range s.files {
		if f.async != nil {
			err = errors.Join(err, f.async.Close())
		}
		err = errors.Join(err, f.Close())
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
