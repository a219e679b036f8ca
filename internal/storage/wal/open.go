package wal

import (
	"cmp"
	"errors"
	"os"
)

// Open opens the log, or makes it: it reads it all, hands its records to
// OnRecord, cuts a torn tail, and claims numbers. On damage it changes nothing and
// returns a *DamageError. A full disk does not hinder it, once the log exists.
func Open(o Options) (*Log, error) {
	o, err := o.complete()
	if err != nil {
		return nil, err
	}
	directory := o.FS
	if directory == nil {
		if _, err := os.Stat(o.Dir); isMissing(err) && !o.Member { // creating it would be in the way of the original
			if err := checkIncidents(newDir(o.Dir).incidents(), 0, 0); err != nil {
				return nil, err
			}
		}
		if directory, err = Dir(o.Dir); err != nil {
			return nil, err
		}
	}
	var watched *watchedDir
	if d, ok := directory.(dir); ok {
		watched = &watchedDir{dir: d}
		directory, o.freeSpace = watched, d.freeSpace()
	}
	directory = checked(directory)
	l := &Log{
		options: o, fs: directory, gather: newGathering(&o), fill: newBatch(),
		wakeWriter: make(chan struct{}, 1), wakeAllocator: make(chan struct{}, 1),
		failed: make(chan struct{}), stop: make(chan struct{}), watched: watched, stall: newStall(),
		spareSize: o.MinSegmentSize, segmentReads: make(chan struct{}, maxSegmentReads),
	}
	if l.lock, err = directory.Lock(); err != nil {
		return nil, err
	}
	if err := l.open(); err != nil {
		return nil, errors.Join(err, l.release())
	}
	l.watch()
	l.CheckSpace()
	if !o.manual {
		l.running.Go(l.write)
		l.running.Go(l.allocate)
		l.running.Go(l.monitor)
	}
	return l, nil
}

// open does what Open does with the directory locked.
func (l *Log) open() error {
	var incidents []incident
	if l.watched != nil {
		incidents = l.watched.incidents()
	}
	numbers, err := l.openControl(&incidents)
	if err != nil {
		return err
	}
	l.spares, err = openSegments(l.fs, l.control.identity, numbers) // for release; adopt sorts them
	if err != nil {
		return err
	}
	position, err := l.load()
	if err != nil {
		return err
	}
	s := &scan{options: &l.options, fs: l.fs, segments: l.spares, cutoff: l.control.cutoff, snapshot: position}
	s.window.provide, s.skips = l.options.Buffer, l.options.skipsRetained()
	defer func() { l.options.OnRecord, l.options.Buffer = nil, nil }() // they may hold much memory
	if err := s.run(); err != nil {
		return err
	}
	if err := s.checkEnd(&l.control); err != nil {
		return err
	}
	if err := checkIncidents(incidents, l.control.identity, s.last); err != nil {
		return err
	}
	if err := s.nameTail(); err != nil {
		return err
	}
	l.report(s, incidents)
	if err := l.settle(s); err != nil {
		return err
	}
	if err := l.adopt(s); err != nil {
		return err
	}
	if err := l.begun(); err != nil {
		return err
	}
	if l.options.Extended {
		l.Raise(extendedVersion)
	}
	if err := l.enableWrites(s); err != nil {
		return err
	}
	return removeIncidents(incidents)
}

// enableWrites makes the last batch durable, fills holes, cuts an invalid tail and clears
// "clean" before a number is given. If that finds no space it is left to the writer, and
// records are refused until then.
func (l *Log) enableWrites(s *scan) error {
	finish := func() error {
		// The copy comes first, since a direct write pads with zeros. Open writes through the cache.
		kept := s.keepTail()
		if kept != nil && l.postponed != nil {
			return kept
		}
		if err := cmp.Or(l.rewriteLast(s), kept); err != nil {
			return err
		}
		if err := l.fillHoles(s.segments[s.current:]); err != nil {
			return err
		}
		if err := s.cut(); err != nil {
			return err
		}
		return l.saveControl(true)
	}
	if err := finish(); l.canRetry(err) {
		l.postponed = finish
		l.beginStall(err)
		return nil
	} else if err != nil {
		return err
	}
	l.removeOld()
	return l.err
}

// load finds the newest snapshot, has it read, and returns its position.
func (l *Log) load() (position uint64, err error) {
	s, err := l.control.newestSnapshot(l.fs)
	if s == nil {
		return 0, err
	}
	if s.Member && !l.options.Member {
		return 0, errors.Join(ErrMember, s.Close())
	}
	read := l.options.OnSnapshot
	if read == nil {
		read = (*Snapshot).verify
	}
	if err := errors.Join(read(s), s.Close()); err != nil {
		return 0, err
	}
	l.kept.newest, l.kept.is = s.SnapshotInfo, true
	return s.Position, nil
}

// openControl opens the control file, or makes it, and returns the numbers of the
// segments.
func (l *Log) openControl(incidents *[]incident) (numbers []uint64, err error) {
	numbers, files, err := listFiles(l.fs)
	if err != nil {
		return nil, err
	}
	var whole int
	l.controlFile, l.control, whole, err = openControl(l.fs, files)
	if errors.Is(err, ErrNoLog) {
		if err := checkRestored(l.fs); err != nil {
			return nil, err
		}
		if l.options.Member { // it joins as a new member, and the others have the data
			err, *incidents = removeIncidents(*incidents), nil
		} else {
			err = checkIncidents(*incidents, 0, 0)
		}
		if err != nil {
			return nil, err
		}
		l.controlFile, l.control, err = createControl(l.fs, l.options.Member, l.options.Start)
		whole = 2 // it was written just now
	}
	if err != nil {
		return nil, err
	}
	if l.control.cutoff.member && !l.options.Member {
		return nil, ErrMember
	}
	if whole < 2 {
		l.options.Logger.Warn("one copy in the control file was invalid; it is rewritten from the other", "file", l.fs.Path(controlName))
	}
	return l.control.checkNumbers(l.fs, numbers)
}

// checkRestored refuses to begin a log where a restore has not succeeded: nothing else leaves
// a snapshot without a control file.
func checkRestored(fs FS) error {
	file, err := fs.Open(temporarySnapshot)
	if err != nil {
		return ignoreMissing(err)
	}
	return errors.Join(ErrRestore, file.Close())
}

// report says what was found. A cut is loud.
func (l *Log) report(s *scan, incidents []incident) {
	s.found.Clean, s.found.Snapshot = l.control.clean, s.snapshot
	l.recovery = s.found
	for _, n := range incidents {
		l.options.Logger.Warn("the last run stopped because its files were changed; the log has every record that was synced", "cause", n.cause)
	}
	if s.found.MayLackSegments {
		l.options.Logger.Warn("the newest segments may be missing: version 0.1.0 left the log unclosed and without a spare segment",
			"last segment", l.fs.Path(s.segments[s.current].name), "last position", s.last)
	}
	if c := s.found.Cut; c.Bytes > 0 {
		l.options.Logger.Warn("discarding an invalid batch at the end of the log: either a crash interrupted its write, or it was damaged later and acknowledged writes are lost",
			"file", c.File, "offset", c.Offset, "bytes", c.Bytes, "last position", s.last, "copy", l.fs.Path(s.tailCopy))
	} else if !l.control.clean && s.last > 0 && len(s.segments) > 0 { // a restore leaves no segment
		l.options.Logger.Info("the log was not closed cleanly; its last batch is intact", "last position", s.last)
	}
}

// settle makes what was read outlast a crash: the process may have been killed
// when it had written, and not synced, what was read now. That may also be the zeros
// over a torn tail, in a segment that is blank for now (I7).
func (l *Log) settle(s *scan) error {
	for _, name := range []string{temporaryName, temporarySnapshot} {
		if err := ignoreMissing(l.fs.Remove(name)); err != nil {
			return err
		}
	}
	if err := l.fs.SyncDir(); err != nil {
		return err
	}
	for i := s.current; i < len(s.segments); i++ {
		if err := s.segments[i].file.Sync(); err != nil {
			return err
		}
	}
	return nil
}

// adopt takes over the segments: those before the current one are not needed any
// more, those after it are spares.
func (l *Log) adopt(s *scan) error {
	l.chain, l.written, l.lastRecord, l.streams = s.end.checksum, s.last, s.last, s.streams
	l.kept.cutoff, l.kept.within, l.kept.bytes = l.control.cutoff, l.control.cutoff.oldest, s.bytes
	l.newest = l.control.cutoff.oldest - 1 + uint64(len(s.segments))
	if len(s.segments) == 0 {
		return nil
	}
	l.spares = s.segments[s.current+1:]
	l.segment, l.offset = s.segments[s.current], s.end.offset
	l.kept.ends, l.kept.within = s.ends[:s.current:s.current], l.segment.number
	l.lastBatch, l.anchor = s.ends[s.current].batch, s.anchor
	var errs []error
	for _, seg := range s.segments[:s.current] {
		errs = append(errs, seg.file.Close())
	}
	return errors.Join(errs...)
}

// begun makes the first segment, if there is none and the disk allows it, and
// sets the next numbers.
func (l *Log) begun() error {
	c := &l.control
	l.next, l.nextID = c.goesOn()
	l.time, l.version = c.time, c.version
	l.leftOut = l.next != l.written+1
	l.synced = l.next - 1
	l.stable.Store(l.synced) // the numbers left out are of no record
	if l.kept.is {
		l.cut(l.kept.newest.Position)
		l.streams.forget(l.firstInStreams())
	}
	if l.segment == nil {
		l.addSegment()
	}
	return l.err
}
