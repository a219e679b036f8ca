package shardsim

import (
	"maps"
	"strconv"
	"strings"
	"time"

	"weensydb/internal/cluster/shard"
	"weensydb/internal/storage/store"
)

// growthTime is when shard 1 joins in the lesson Move.
const growthTime = 20 * time.Millisecond

// operate is the administrator, on the host of shard 0.
func (g *group) operate() {
	command := shard.Command{Kind: shard.Enable}
	pause := time.Duration(0)
	if c := g.catalog; c != nil {
		missing := 1
		for missing < g.Shards && c.Find(missing) != nil {
			missing++
		}
		switch pause = g.about(wait / 4); {
		case g.Lesson == Move && g.world.Now() < growthTime:
			g.after(growthTime-g.world.Now(), g.operate)
			return
		case missing < g.Shards:
			g.add(g.groups[missing])
			return
		case g.Lesson != Stress || g.calm():
			return
		case g.chance(2):
			command = shard.Command{Kind: shard.Remove, Shard: shard.Shard{ID: 1 + g.random.IntN(g.Shards-1)}}
		default:
			command = shard.Command{Kind: shard.Backup, Backup: uint64(len(g.backups))}
			g.backups = append(g.backups, map[int]map[string]string{})
		}
	}
	g.term.leader.Submit(command, func(_ *shard.Catalog, err error) {
		if err == nil && command.Kind == shard.Backup {
			g.counts["backup"]++
			g.checkParts("a backup", g.backups[command.Backup])
		}
		g.after(pause, g.operate)
	})
}

// add lists a shard. One that was removed comes back with its log, which spares the watchers a new start.
func (g *group) add(other *group) {
	if other.catalog != nil {
		g.counts["shard removed"]++
	}
	g.note("adds shard %d", other.shard)
	g.term.leader.Submit(shard.Command{Kind: shard.Add, Shard: shard.Shard{ID: other.shard, Group: other.id}}, func(*shard.Catalog, error) {
		pause := time.Duration(0)
		if other.shard == g.Shards-1 {
			pause = g.about(wait / 2)
		}
		g.after(pause, g.operate)
	})
}

// capture implements shard.Config.Capture. The snapshot of a deposed leader never reaches the client.
func (t *term) capture(id uint64) store.Status {
	if t.term == t {
		t.backups[id][t.shard] = t.items()
	}
	return store.OK
}

// checkParts joins the items of all shards, and checks the accounts.
func (r *run) checkParts(what string, parts map[int]map[string]string) map[string]string {
	items := map[string]string{}
	for id := range r.Shards {
		maps.Copy(items, parts[id])
	}
	r.checkTotal(what, func(i int) string { return items[accounts[i]] })
	return items
}

// checkTotal accepts the opening total, or no accounts if they may have been flushed.
func (r *run) checkTotal(what string, balance func(account int) string) {
	var balances []int
	total := 0
	for i := range accounts {
		n, _ := strconv.Atoi(strings.TrimSpace(balance(i)))
		balances, total = append(balances, n), total+n
	}
	r.note("%s has the balances %v", what, balances)
	if total != opening*len(accounts) && (total != 0 || r.Lesson != Stress && r.filled) {
		r.fail(Conserved, "%s has the balances %v", what, balances)
	}
}
