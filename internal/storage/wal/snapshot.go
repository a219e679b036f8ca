package wal

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
)

// The sizes are in bytes; doc.go draws a snapshot.
const (
	snapshotMagic      = "weensySN"
	snapshotHeaderSize = 64
	footerSize         = 64 // of its payload
	leastSnapshotSize  = snapshotHeaderSize + 2*blockHeaderSize + footerSize

	snapshotSuffix    = ".snap"
	temporarySnapshot = "snapshot.tmp" // one that is being written
)

// MaxMeta is the length of the longest meta of a snapshot, in bytes.
const MaxMeta = 1 << 20

// SnapshotInfo says what is known of a snapshot without reading its blocks.
type SnapshotInfo struct {
	Name     string
	Position uint64 // that it is of: it holds what all records up to there left
	Identity uint64 // of the log
	Size     int64  // of the file, in bytes
	Blocks   int64
	Raw      int64 // bytes of the blocks before they were compressed

	// Positions and IDs were claimed up to these when it was written: no greater
	// number had been given.
	Positions, IDs uint64

	// Member reports that a log with Options.Member wrote it. It is not a backup.
	Member bool

	// Raised reports that it has version 4, or 5 with Member. Releases before 0.6.0 cannot read its blocks.
	Raised bool

	claimed int64 // when the age of Positions and IDs begins, in Unix ms; 0 unless ReadSnapshot has found it
}

// Snapshot is a snapshot that can be read. Meta is the caller's.
type Snapshot struct {
	SnapshotInfo
	Meta []byte

	appendix appendix
	salt     uint64
	path     string // for people
	file     File
	close    func() error
}

func snapshotName(position uint64) string { return fmt.Sprintf("%016d%s", position, snapshotSuffix) }

// A snapshotID identifies the file of a snapshot. A snapshot replaces one of the same position.
// Windows cannot replace a file that is open, so there it may become the next generation.
type snapshotID struct{ position, generation uint64 }

func (id snapshotID) name() string {
	if id.generation == 0 {
		return snapshotName(id.position)
	}
	return fmt.Sprintf("%016d-%d%s", id.position, id.generation, snapshotSuffix)
}

func (id snapshotID) compare(other snapshotID) int {
	return cmp.Or(cmp.Compare(id.position, other.position), cmp.Compare(id.generation, other.generation))
}

// parseSnapshotName is the inverse of snapshotID.name.
func parseSnapshotName(name string) (id snapshotID, ok bool) {
	position, generation, _ := strings.Cut(strings.TrimSuffix(name, snapshotSuffix), "-")
	id.position, _ = strconv.ParseUint(position, 10, 64)
	id.generation, _ = strconv.ParseUint(generation, 10, 64)
	return id, id.name() == name
}

func (s *SnapshotInfo) id() snapshotID {
	id, _ := parseSnapshotName(s.Name)
	return id
}

// listSnapshots returns the snapshots, in order.
func listSnapshots(fs FS) (ids []snapshotID, err error) {
	names, err := fs.List()
	for _, name := range names {
		if id, ok := parseSnapshotName(name); ok {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, snapshotID.compare)
	return ids, err
}

// An appendix is the last blocks before the meta, which a backup omits. It is zero if there are none.
type appendix struct {
	at  int64  // the offset of its first block
	raw uint64 // the bytes of the earlier blocks before compression
}

// snapshotHeader is the header of a snapshot. The salt is in each of its blocks.
type snapshotHeader struct {
	identity, salt uint64
	member, raised bool
	claimed        int64 // see Backup
	appendix       appendix
}

func (h snapshotHeader) encode() []byte {
	b := make([]byte, snapshotHeaderSize)
	le := binary.LittleEndian
	copy(b, snapshotMagic)
	le.PutUint32(b[8:], h.version())
	le.PutUint64(b[16:], h.identity)
	le.PutUint64(b[24:], h.salt)
	le.PutUint64(b[32:], uint64(h.claimed))
	if h.appendix.at != 0 {
		le.PutUint32(b[8:], NotesVersion)
		le.PutUint32(b[12:], h.version())
		le.PutUint64(b[40:], uint64(h.appendix.at))
		le.PutUint64(b[48:], h.appendix.raw)
	}
	le.PutUint32(b[60:], checksum(b[:60]))
	return b
}

func parseSnapshotHeader(b []byte, path string) (h snapshotHeader, err error) {
	le := binary.LittleEndian
	version := le.Uint32(b[8:])
	if version == NotesVersion {
		version = le.Uint32(b[12:])
	}
	raised := version == RaisedVersion || version == raisedMemberVersion
	switch {
	case string(b[:8]) != snapshotMagic || le.Uint32(b[60:]) != checksum(b[:60]):
		return h, &blockError{0, "the header of the snapshot is not valid"}
	case version > memberVersion && !raised:
		return h, fmt.Errorf("%w: %s has version %d, not %d", ErrVersion, path, version, NotesVersion)
	}
	return snapshotHeader{
		identity: le.Uint64(b[16:]), salt: le.Uint64(b[24:]), claimed: int64(le.Uint64(b[32:])),
		member: version == memberVersion || version == raisedMemberVersion, raised: raised,
		appendix: appendix{int64(le.Uint64(b[40:])), le.Uint64(b[48:])},
	}, nil
}

// footer is the payload of the last block. It proves that all is there: the
// header of each block has the checksum of the one before.
type footer struct {
	position, positions, ids uint64
	blocks                   uint64 // before it, the meta's with them
	raw                      uint64 // bytes
	at                       int64  // where the block of the footer begins
	meta                     int64  // and that of the meta
}

func (f *footer) encode() []byte {
	b := make([]byte, footerSize)
	for i, v := range []uint64{f.position, f.positions, f.ids, f.blocks, f.raw, uint64(f.at), uint64(f.meta)} {
		binary.LittleEndian.PutUint64(b[8*i:], v)
	}
	return b
}

func parseFooter(b []byte) (f footer, ok bool) {
	if len(b) != footerSize || !isBlank(b[56:]) {
		return f, false
	}
	at := func(i int) uint64 { return binary.LittleEndian.Uint64(b[8*i:]) }
	f = footer{at(0), at(1), at(2), at(3), at(4), int64(at(5)), int64(at(6))}
	return f, f.blocks > 0 && f.meta >= snapshotHeaderSize && f.meta <= f.at-blockHeaderSize
}

// describe makes of a footer what people are told.
func (f *footer) describe(h snapshotHeader) SnapshotInfo {
	return SnapshotInfo{
		Name: snapshotName(f.position), Position: f.position, Identity: h.identity, Size: f.at + blockHeaderSize + footerSize,
		Blocks: int64(f.blocks) - 1, Raw: int64(f.raw), Positions: f.positions, IDs: f.ids, Member: h.member,
		Raised: h.raised,
	}
}

// openSnapshot opens a snapshot and checks its two ends. The blocks are checked
// as they are read.
func openSnapshot(fs FS, id snapshotID) (*Snapshot, error) {
	name := id.name()
	file, err := fs.Open(name)
	if err != nil {
		return nil, err
	}
	s := &Snapshot{path: fs.Path(name), file: file, close: file.Close}
	if err = s.check(); err == nil && s.Position != id.position {
		err = &blockError{s.Size - footerSize, fmt.Sprintf("the footer says position %d", s.Position)}
	}
	if err != nil {
		return nil, errors.Join(damageOf(s.path, err), file.Close())
	}
	s.Name = name
	return s, nil
}

// check reads header, footer and meta.
func (s *Snapshot) check() error {
	size, err := s.file.Size()
	if err != nil {
		return err
	}
	if size < leastSnapshotSize {
		return &blockError{size, "the file ends before the footer"}
	}
	b := make([]byte, snapshotHeaderSize)
	if _, err := s.file.ReadAt(b, 0); err != nil {
		return err
	}
	h, err := parseSnapshotHeader(b, s.path)
	if err != nil {
		return err
	}
	at := size - footerSize - blockHeaderSize
	end, payload, err := s.block(h.salt, at, size, "the footer")
	if err != nil {
		return err
	}
	f, ok := parseFooter(payload)
	if !ok || end.flags != blockIsFooter || f.at != at || f.blocks+1 != end.number {
		return &blockError{at, "the footer is malformed despite a valid checksum"}
	}
	s.SnapshotInfo, s.salt, s.appendix = f.describe(h), h.salt, h.appendix
	meta, payload, err := s.block(h.salt, f.meta, at, fmt.Sprintf("block %d, the metadata,", f.blocks))
	if err != nil {
		return err
	}
	if meta.flags != blockIsMeta || meta.number != f.blocks || f.meta+meta.size() != at {
		return &blockError{f.meta, "the metadata is malformed despite a valid checksum"}
	}
	s.Meta = payload
	return nil
}

// blockHeader reads the header of a block that lies between two offsets.
func (s *Snapshot) blockHeader(salt uint64, at, end int64, what string) (h blockHeader, err error) {
	b := make([]byte, blockHeaderSize)
	if _, err := s.file.ReadAt(b, at); err != nil {
		return h, err
	}
	h, _, ok := parseBlockHeader(b)
	if !ok || h.salt != salt || h.size() > end-at {
		return h, &blockError{at, "the header of " + what + " is not valid, or the file's length has changed"}
	}
	return h, nil
}

// block reads one of the two blocks at the end, which lies between two offsets.
func (s *Snapshot) block(salt uint64, at, end int64, what string) (h blockHeader, payload []byte, err error) {
	h, err = s.blockHeader(salt, at, min(end, at+blockHeaderSize+MaxMeta), what)
	if err != nil {
		return h, nil, err
	}
	payload = make([]byte, h.stored)
	if _, err := s.file.ReadAt(payload, at+blockHeaderSize); err != nil {
		return h, nil, err
	}
	if checksum(payload) != h.payloadSum {
		return h, nil, &blockError{at, what + " is corrupt"}
	}
	return h, payload, nil
}

// Blocks reads the blocks and gives each to f, from as many goroutines, in no
// order; raw is valid during the call. An error of f ends it, and it returns it. If
// the file is not what was written the error is a *DamageError that names the
// block.
func (s *Snapshot) Blocks(workers int, f func(raw []byte) error) error {
	return s.BlocksTo(repeat(f, workers)...)
}

// BlocksTo is like Blocks, with one goroutine for each visitor, so that a visitor can
// keep state without a lock. Each block goes to one of them.
func (s *Snapshot) BlocksTo(visitors ...func(raw []byte) error) error {
	if len(visitors) == 0 {
		visitors = repeat(nil, 1)
	}
	file := io.NewSectionReader(s.file, 0, s.Size)
	if _, err := file.Seek(snapshotHeaderSize, io.SeekStart); err != nil {
		return err
	}
	r := &blockReader{source: file, file: file, at: snapshotHeaderSize, salt: s.salt, number: 1}
	return damageOf(s.path, r.run(visitors))
}

// ReadAt reads the file as it is.
func (s *Snapshot) ReadAt(b []byte, at int64) (int, error) { return s.file.ReadAt(b, at) }

// Close ends the use of s.
func (s *Snapshot) Close() error { return s.close() }
