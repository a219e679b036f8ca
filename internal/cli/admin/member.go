package admin

import (
	"fmt"
	"io"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/backupfile"
	"weensydb/internal/cluster/group"
	"weensydb/internal/storage/wal"
)

// verdict adds to the result for a directory what applies to a cluster member.
func (d *dump) verdict(in *wal.Inspection, err error) string {
	line := verdict(in, err)
	switch {
	case backupfile.IsDamage(err) && (d.member != nil || in.Control.Version == group.FirstVersion):
		return line + "; this is a cluster member: move the directory away and join the cluster again with an empty one"
	case err != nil || d.member == nil:
		return line
	}
	m := d.member.Summary()
	if d.sharded.Load() || m.Identity.Shard != 0 {
		line += fmt.Sprintf("; only shard %d of the database", m.Identity.Shard)
	}
	return fmt.Sprintf("%s; node %d of cluster %016x, up to entry %d of term %d", line, m.Identity.Node, m.Identity.Cluster, m.Last, m.LastTerm)
}

// reportMember prints the identity and the Raft state of a cluster member.
func (d *dump) reportMember(out io.Writer) {
	if d.member == nil {
		return
	}
	m := d.member.Summary()
	printField(out, "cluster", "%016x, max item size %d", m.Identity.Cluster, m.Identity.MaxItemSize)
	printField(out, "node", "%d at %s", m.Identity.Node, textio.Line(m.Identity.Address))
	if m.State.Vote == 0 {
		printField(out, "term", "%d", m.State.Term)
	} else {
		printField(out, "term", "%d, voted for node %d", m.State.Term, m.State.Vote)
	}
	if c := m.Checkpoint; c.Cursor.Index == 0 {
		printField(out, "snapshot", "none received yet")
	} else {
		printField(out, "snapshot", "entry %d of term %d, position %d, voters %v",
			c.Cursor.Index, c.Cursor.Term, c.Image.Position, c.Membership.Voters)
	}
	if m.First > m.Last {
		printField(out, "entries", "none")
	} else {
		printField(out, "entries", "%d to %d, committed at least up to %d", m.First, m.Last, m.State.Commit)
	}
	fmt.Fprintln(out)
}
