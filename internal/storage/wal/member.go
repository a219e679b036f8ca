package wal

import (
	"bytes"
	"errors"
	"fmt"
	"io"
)

// memberVersion is the format version of the control file and the snapshots of a cluster
// member. Their layout is that of version 1.
const memberVersion = 2

// ErrMember reports the directory of a cluster member, opened without Options.Member.
var ErrMember = errors.New("stable: the directory belongs to a cluster member: start it with 'weensydb serve --cluster'")

var errMemberSnapshot = errors.New("stable: the file is the snapshot of a cluster member, not a backup: use 'weensydb backup' or 'weensydb cluster recover'")

func versionOf(member bool) uint32 {
	if member {
		return memberVersion
	}
	return formatVersion
}

// Probe reports whether the log in o.Dir or o.FS is that of a cluster member, and returns the
// meta of its newest snapshot, or nil. It reads no records and changes nothing. The error is
// ErrNoLog if Open would create a log, and ErrInUse if a process has it open.
func Probe(o Options) (member bool, meta []byte, err error) {
	directory := o.FS
	if directory == nil {
		directory = readOnly{newDir(o.Dir)}
	}
	directory = checked(directory)
	if _, err := directory.List(); isMissing(err) {
		return false, nil, fmt.Errorf("%w: %w", ErrNoLog, err)
	}
	lock, err := directory.Lock()
	if err == nil {
		member, meta, err = probe(directory)
		err = errors.Join(err, lock.Close())
	}
	return member, meta, err
}

func probe(fs FS) (member bool, meta []byte, err error) {
	_, files, err := listFiles(fs)
	if err != nil {
		return false, nil, err
	}
	file, c, _, err := openControl(fs, files)
	if errors.Is(err, ErrNoLog) {
		if err := checkRestored(fs); err != nil {
			return false, nil, err
		}
	}
	if err != nil {
		return false, nil, err
	}
	defer file.Close() // nothing was written
	s, err := c.newestSnapshot(fs)
	if s == nil {
		return c.cutoff.member, nil, err
	}
	return c.cutoff.member || s.Member, s.Meta, s.Close()
}

// AsBackup returns the blocks of s before its appendix as a backup of version 1 or 4, and its size in
// bytes. The backup has the given position, claims and meta. The blocks are copied as they are,
// unchecked. The reader is valid until s is closed.
func (s *Snapshot) AsBackup(position, positions, ids uint64, meta []byte) (backup io.Reader, size int64, err error) {
	must(len(meta) <= MaxMeta, "the meta of a snapshot is at most MaxMeta")
	footerAt := s.Size - blockHeaderSize - footerSize
	metaAt, raw := footerAt-blockHeaderSize-int64(len(s.Meta)), uint64(s.Raw)
	if s.appendix.at != 0 {
		metaAt, raw = s.appendix.at, s.appendix.raw
	}
	old, err := s.blockHeader(s.salt, metaAt, footerAt, "the block after the items")
	if err != nil {
		return nil, 0, damageOf(s.path, err)
	}
	metaBlock, h := pack(nil, meta, blockIsMeta, false)
	h.salt, h.number, h.previous = s.salt, old.number, old.previous
	sum := h.encode(metaBlock)

	f := footer{position, positions, ids, old.number, raw, metaAt + h.size(), metaAt}
	footerBlock, h := pack(nil, f.encode(), blockIsFooter, false)
	h.salt, h.number, h.previous = s.salt, old.number+1, sum
	h.encode(footerBlock)

	header := snapshotHeader{identity: s.Identity, salt: s.salt, raised: s.Raised}
	blocks := io.NewSectionReader(wholeReads{s.file}, snapshotHeaderSize, metaAt-snapshotHeaderSize)
	return io.MultiReader(bytes.NewReader(header.encode()), blocks, bytes.NewReader(append(metaBlock, footerBlock...))), f.at + h.size(), nil
}

// wholeReads makes an error of the end of a file that was truncated.
type wholeReads struct{ io.ReaderAt }

func (r wholeReads) ReadAt(b []byte, at int64) (int, error) {
	n, err := r.ReaderAt.ReadAt(b, at)
	if err == io.EOF && n < len(b) {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}
