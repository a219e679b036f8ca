package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/docker/go-units"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/listing"
	"weensydb/internal/cli/session"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/storage/store"
)

type statusCommand struct {
	Remote
	listing.Format
	Wait  *uint8 `env:"-" placeholder:"N" help:"First wait, up to --timeout, until there are N voters and each is ready, has disk space, has caught up and has loaded this key file."`
	Shard *int   `env:"-" placeholder:"N" help:"With --wait: wait only for this shard."`
}

// Help returns the detailed help text.
func (*statusCommand) Help() string {
	return `Asks one node, which asks the others. It works without a quorum. LAG is the number of committed entries that a node has not applied, and SKEW is how far its clock is ahead of the leader's.

Exit codes: 0 the cluster has a leader, even if some nodes are unreachable; 1 it has none, the leader did ` +
		`not answer in time, a restore is in progress, --wait timed out, or the key was refused; 3 no node in ` +
		`--cluster is reachable. With --json, a missing leader is reported only in the output.

With shards, --wait and the exit code apply to every shard. If the shards differ in size, N is the number of ` +
		`voters of the smallest, and all voters of the larger ones must be ready too. To wait until one shard has ` +
		`grown, add --shard. --wait does not wait for slots to move.`
}

func (c *statusCommand) Run(s *session.Session) error {
	if c.Wait != nil && !slices.Contains([]uint8{1, 3, 5}, *c.Wait) {
		return exit.Misused("--wait %d: a cluster has 1, 3 or 5 voters", *c.Wait)
	}
	if c.Shard != nil && c.Wait == nil {
		return exit.Misused("--shard applies only to --wait")
	}
	if err := (OneShard{c.Shard}).check(); err != nil {
		return misused(err)
	}
	return c.withKey(func(ctx context.Context, key *transport.Key) error {
		status, err := c.fetch(ctx, key)
		if len(status.Nodes) == 0 {
			return err
		}
		return cmp.Or(err, c.print(s, status))
	})
}

func (c *statusCommand) fetch(ctx context.Context, key *transport.Key) (admin.Status, error) {
	ask := func(ctx context.Context) (admin.Status, error) { return c.statusOfAny(ctx, key) }
	if c.Wait == nil {
		return ask(ctx)
	}
	g := goal{voters: int64(*c.Wait), keys: key.Fingerprints(), only: c.Shard}
	return g.await(ctx, ask)
}

func (c *statusCommand) print(s *session.Session, status admin.Status) error {
	if c.JSON {
		return json.NewEncoder(textio.JSONWriter{Writer: s.Stdout}).Encode(status)
	}
	if _, err := fmt.Fprint(s.Stdout, summary(status), "\n", table(status)); err != nil {
		return exit.Ended(err)
	}
	for _, warning := range status.Warnings {
		warn(s, warning)
	}
	unavailable := slices.ContainsFunc(status.Shards, func(s admin.ShardStatus) bool { return !s.Available })
	if status.Leader == 0 || unavailable || status.Restoring {
		return &exit.Failure{Code: exit.CodeRefused} // a warning has said so
	}
	return nil
}

func warn(s *session.Session, text string) {
	fmt.Fprintf(s.Stderr, "weensydb: warning: %s\n", textio.Line(text))
}

func summary(status admin.Status) string {
	if len(status.Shards) > 0 {
		return shardSummary(status)
	}
	return heading(status) + ": " + quorum(status)
}

// heading names the cluster and its logged settings, and counts the messages, which the column ITEMS omits.
func heading(status admin.Status) string {
	text := fmt.Sprintf("cluster %s, format %d", textio.Line(status.Cluster), status.Version)
	if status.Eviction != store.EvictNone {
		text += ", evict " + status.Eviction.String()
	}
	if status.MemoryLimit != 0 {
		text += fmt.Sprintf(", cache_memlimit %d MiB", status.MemoryLimit>>20)
	}
	hasMessages := func(n admin.NodeStatus) bool { return n.Role == admin.Leader && n.Messages > 0 }
	if i := slices.IndexFunc(status.Nodes, hasMessages); i >= 0 {
		text += ", " + textio.Plural(int64(status.Nodes[i].Messages), "message", "messages")
	}
	return text
}

// balance says how far the shards are from their balance. The coordinator's own report is not enough,
// because it may be older than the list of shards.
func balance(status admin.Status) string {
	p := status.Balance
	if p == nil || p.Move != nil || status.Balanced() && p.Problem == "" {
		return movement(p)
	}
	for _, s := range status.Shards {
		if !s.Available {
			return unavailability(s)
		}
	}
	joining := slices.IndexFunc(status.Shards, func(s admin.ShardStatus) bool { return s.State == shard.Joining.String() })
	switch {
	case joining >= 0 && p.Problem != "":
		return "waiting: " + textio.Line(p.Problem)
	case joining >= 0:
		return fmt.Sprintf("shard %d is joining", status.Shards[joining].ID)
	case p.Problem != "" || p.Moving:
		return movement(p)
	}
	return "slots have yet to move"
}

// unavailability describes a shard that is not known to be available.
func unavailability(s admin.ShardStatus) string {
	if s.Unconfirmed {
		return fmt.Sprintf("the leader of shard %d did not answer in time", s.ID)
	}
	return fmt.Sprintf("shard %d is unavailable", s.ID)
}

// quorum describes the voters of one Raft group.
func quorum(status admin.Status) string {
	voters := status.Voters()
	margin := "no quorum"
	switch spare := int64(voters.Tolerance()); {
	case spare > 0:
		margin = "tolerates " + textio.Plural(spare, "failure", "failures")
	case voters.Reachable > voters.All/2:
		margin = "tolerates no failure"
	}
	return fmt.Sprintf("%d of %s reachable, %s", voters.Reachable, textio.Plural(int64(voters.All), "voter", "voters"), margin)
}

func table(status admin.Status) string {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	if len(status.Shards) > 0 {
		fmt.Fprint(w, "SHARD\t")
	}
	fmt.Fprintln(w, "ID\tADDRESS\tROLE\tTERM\tAPPLIED\tLAG\tSKEW\tITEMS\tRELEASE\tSTATE")
	showKeys := isRotating(status)
	for _, n := range status.Nodes {
		cells := []string{fmt.Sprint(n.ID), n.Address, n.Role, "-", "-", "-", "-", "-", "-", state(n)}
		if n.Role != admin.Unreachable {
			copy(cells[3:], []string{fmt.Sprint(n.Term), fmt.Sprint(n.Applied), fmt.Sprint(n.Lag), fmt.Sprint(n.SkewMillis, "ms"), fmt.Sprint(n.Items), n.Release})
			if showKeys {
				cells[9] += "; keys " + strings.Join(n.Keys, " and ")
			}
		}
		if n.ID == 0 { // no node of its shard has answered
			cells[0] = "-"
		}
		if len(status.Shards) > 0 && n.Shard != nil {
			fmt.Fprint(w, *n.Shard, "\t")
		}
		for i := range cells {
			cells[i] = strings.ReplaceAll(textio.Line(cells[i]), "\t", " ")
		}
		fmt.Fprintln(w, strings.Join(cells, "\t"))
	}
	w.Flush()
	return text.String()
}

// isRotating reports whether any node holds two keys.
func isRotating(status admin.Status) bool {
	return slices.ContainsFunc(status.Nodes, func(n admin.NodeStatus) bool { return len(n.Keys) > 1 })
}

func state(n admin.NodeStatus) string {
	var parts []string
	switch p := n.Progress; {
	case p != nil && p.Total > 0:
		parts = append(parts, fmt.Sprintf("%s: %d%% of %s", p.Activity, p.Done*100/p.Total, units.BytesSize(float64(p.Total))))
	case p != nil:
		parts = append(parts, p.Activity)
	case n.Error != "":
		parts = append(parts, n.Error)
	case n.Ready:
		parts = append(parts, "ready")
	default:
		parts = append(parts, "not ready")
	}
	if n.DiskFull {
		parts = append(parts, "disk full")
	}
	if n.Slow != "" {
		parts = append(parts, "slow "+string(n.Slow))
	}
	return strings.Join(parts, "; ")
}
