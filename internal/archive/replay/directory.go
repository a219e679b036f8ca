package replay

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"

	"weensydb/internal/archive"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/internal/wire"
)

// ErrSharded says that a data directory has only a part of a database.
var ErrSharded = errors.New("it belongs to a database with shards, which can be restored only from an archive")

// RestoreDirectory is Restore for the data directory of a single node or of a member without shards. It modifies
// nothing there, and ignores Options.Run. Its errors include ErrSharded and those of wal.Inspect.
func RestoreDirectory(ctx context.Context, dir string, to io.Writer, options Options) (*Result, error) {
	o := options.withNow()
	c := &cut{state: newState(o.Prefix, &o.Resources), options: o, through: math.MaxUint64}
	defer c.close()
	if o.Target.kind == byPosition {
		c.through = o.Target.position
	}
	d := &directory{path: dir, output: output{cut: c}}
	if err := d.read(ctx); err != nil {
		return nil, err
	}
	if err := d.checkTarget(); err != nil {
		return nil, err
	}
	d.claimed.time = d.last.Time
	d.result.Database = wire.FormatIdentity(d.identity)
	d.result.Time = o.Target.time
	if o.Target.kind != byTime {
		d.result.Time = c.clock()
	}
	d.result.Complete = d.result.Time
	if o.Target.kind == latest {
		d.warnOfTail()
	}
	return d.write(ctx, to)
}

// A directory is a restore from a data directory.
type directory struct {
	output
	path   string
	member *storage.Inspector // after the first pass; nil for a single node

	first, last archive.Mark // of the snapshot and the committed records
	uncommitted int64        // records
	recovery    wal.Recovery
}

// read loads the snapshot, and replays the committed records. A member needs a second pass, because only the end
// of its log shows which entries are committed.
func (d *directory) read(ctx context.Context) error {
	in, err := d.inspect(ctx, func(s *wal.Snapshot) error { return d.loadSnapshot(ctx, s) }, d.firstPass)
	if isMember := in.Control.Version == group.FirstVersion; isMember && len(in.Snapshots) == 0 {
		return errors.New("the directory is that of a cluster member, but its .snap file is missing")
	}
	if err != nil {
		return err
	}
	d.recovery = in.Recovery
	if d.member == nil {
		d.identity = in.Control.Identity
		d.claimed.position = in.Control.Positions
		d.ids = max(d.ids, in.Control.IDs)
		return nil
	}
	if err := d.member.Finish(); err != nil {
		return err
	}
	var again *storage.Inspector
	begin := func(s *wal.Snapshot) (err error) {
		again, err = storage.NewInspector(s)
		return err
	}
	second, err := d.inspect(ctx, begin, func(r wal.Record) error {
		if again == nil {
			return errChanged
		}
		return again.Record(r, d.addChange)
	})
	if err == nil && second.Recovery != in.Recovery {
		return errChanged
	}
	return err
}

var errChanged = errors.New("the directory has changed while it was read")

func (d *directory) inspect(
	ctx context.Context, onSnapshot func(*wal.Snapshot) error, onRecord func(wal.Record) error,
) (*wal.Inspection, error) {
	var failure error // Inspect would continue after it
	in, err := wal.Inspect(wal.InspectOptions{
		Dir: d.path,
		OnSnapshot: func(s *wal.Snapshot) error {
			failure = onSnapshot(s)
			return failure
		},
		OnRecord: func(e wal.Entry) error {
			if failure = cmp.Or(failure, ctx.Err()); failure == nil {
				failure = onRecord(e.Record)
			}
			return failure
		},
		Progress: func(done, total int64) { d.options.report("reading the log", done, total) },
	})
	return in, cmp.Or(failure, err)
}

func (d *directory) loadSnapshot(ctx context.Context, s *wal.Snapshot) error {
	image, ids, err := d.describe(s)
	if err != nil {
		return err
	}
	var done int64
	err = s.Blocks(1, func(block []byte) error {
		done += int64(len(block))
		d.options.report("reading the snapshot", done, s.Raw)
		_, err := eachInBlock(block, d.loadRecord)
		return cmp.Or(ctx.Err(), err)
	})
	if errors.Is(err, ErrSharded) {
		return ErrSharded // without the number of the block
	}
	d.resume(image, ids)
	d.clocks[0] = image.Clock
	d.after = image.Position
	d.first = archive.Mark{Time: image.Clock, Position: image.Position}
	d.last = d.first
	return err
}

// describe returns what a snapshot has beside its blocks, and recognizes a member.
func (d *directory) describe(s *wal.Snapshot) (image store.Image, ids uint64, err error) {
	if !s.Member {
		image, err = store.ParseImage(s.Meta)
		return image, s.IDs, err
	}
	if d.member, err = storage.NewInspector(s); err != nil {
		return image, 0, err
	}
	m := d.member.Summary()
	d.identity = m.Identity.Cluster
	switch {
	case m.Identity.Shard != 0:
		err = ErrSharded
	case m.Checkpoint.Cursor.Index == 0:
		err = errors.New("this member has not received the data of its cluster")
	}
	return m.Checkpoint.Image, m.Checkpoint.Cursor.NextID, err
}

func (d *directory) loadRecord(r *record) error {
	if r.Effects[0].Kind == store.Annotate {
		return ErrSharded
	}
	return d.load(r)
}

func (d *directory) firstPass(r wal.Record) error {
	switch {
	case d.member != nil:
		return d.member.Record(r, func(storage.Change) error { return nil })
	case r.Stream != 0 || r.Kind != store.RecordKind:
		return store.ErrRecord
	}
	return d.addRecord(r.Position, r.Payload)
}

// addChange takes a change of a member's log in the second pass.
func (d *directory) addChange(c storage.Change) error {
	d.claimed.position = max(d.claimed.position, c.Position)
	switch {
	case !d.member.Holds(c):
	case c.Index > d.member.Committed():
		d.uncommitted++
	case c.Position > d.last.Position: // an entry that was replaced can be stored again
		return d.addRecord(c.Position, c.Record)
	}
	return nil
}

func (d *directory) addRecord(position uint64, data []byte) error {
	raw := archive.Record{Position: position, Data: data}
	r := &d.next
	if err := r.parse(raw); err != nil {
		return err
	}
	if r.Effects[0].Kind == store.Annotate && position <= d.through {
		return ErrSharded
	}
	if d.first.Time == 0 {
		d.first.Time = r.Now
	}
	d.last = archive.Mark{Time: max(d.last.Time, r.Now), Position: position}
	if r.resetFrom() != 0 {
		d.last.Time = r.Now
	}
	return d.add(raw)
}

// checkTarget fails unless the log reaches the target. Nothing shows when the directory was copied, so that
// is true only up to its last record.
func (d *directory) checkTarget() error {
	var early, late bool
	switch target := d.options.Target; target.kind {
	case byTime:
		early, late = target.time < d.first.Time, target.time > d.last.Time
	case byPosition:
		early, late = target.position < d.first.Position, target.position > d.last.Position
	}
	refusal := &TargetError{Target: d.options.Target, Reason: ErrOutside, Ranges: []Range{{First: d.first, Last: d.last}}}
	switch {
	case early && d.after > 0:
		refusal.Detail = "a later snapshot has replaced the older data"
	case d.precedesDatabase():
		refusal.Detail = beforeDatabase
	case d.ambiguous:
		return d.ambiguity(0)
	case early:
		refusal.Detail = "the log begins later"
	case late && d.uncommitted > 0:
		refusal.Detail = "this member does not know that its later records are committed; another member may"
	case late:
		refusal.Detail = "the log ends earlier; --latest restores all of it"
	default:
		return nil
	}
	return refusal
}

func (d *directory) warnOfTail() {
	if d.uncommitted > 0 {
		d.warn("this member does not know that the last records of its log are committed, and they are omitted (%d)", d.uncommitted)
	} else if d.member != nil {
		d.warn("if the cluster has other members, they may have later records")
	}
	if d.recovery.Cut.Bytes > 0 {
		d.warn("the last write of the log is incomplete or damaged, and is omitted")
	}
	if d.recovery.MayLackSegments {
		d.warn("the newest segments of the log may be missing")
	}
}
