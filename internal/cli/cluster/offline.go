package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"time"

	"weensydb"
	"weensydb/internal/base/chans"
	"weensydb/internal/base/quantity"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/backupfile"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/packaged"
	"weensydb/internal/cli/progress"
	"weensydb/internal/cli/serve"
	"weensydb/internal/cli/session"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
)

// Directory holds the flags of the commands that rewrite the directory of a stopped node.
type Directory struct {
	Dir    string `placeholder:"DIR" default:"${dir}" help:"Data directory. No server may be using it."`
	Memory string `placeholder:"SIZE" help:"Memory limit for loading the data, as for serve. Default: half of RAM or of the cgroup limit."`
}

// options returns the options of the directory. An empty maxItemSize becomes 0.
func (d *Directory) options(s *session.Session, maxItemSize string) (storage.Options, error) {
	memory, badMemory := size("--memory", d.Memory, serve.MaxDefaultMemory())
	item, badItem := size("--max-item-size", maxItemSize, 0)
	logger := slog.New(slog.NewTextHandler(s.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	invalid := weensydb.Config{Dir: d.Dir, Memory: memory, MaxItemSize: item}.Validate()
	return storage.Options{Dir: d.Dir, Memory: memory, MaxItemSize: item, Logger: logger}, errors.Join(badMemory, badItem, invalid)
}

func size(flag, text string, otherwise int64) (int64, error) {
	if text == "" {
		return otherwise, nil
	}
	n, err := quantity.Size(text)
	if err != nil || n == 0 {
		return otherwise, wrong(flag, text, errors.New("must be a size such as 512MiB or 4G"))
	}
	return n, nil
}

// explain adds what to do to an error of the directory.
func (d *Directory) explain(err error) error {
	switch {
	case errors.Is(err, wal.ErrInUse):
		return exit.Refused("%s is in use by a server: stop it first", d.Dir)
	case errors.Is(err, storage.ErrMember):
		return exit.Refused("%s is already a member of a cluster: start it with 'weensydb serve --cluster'", d.Dir)
	case errors.Is(err, store.ErrMemory) && !errors.Is(err, store.ErrSystemMemory):
		return exit.Refused("%w: increase --memory", err)
	}
	return err
}

// watch shows the progress of o until end is called.
func watch(s *session.Session, doing string, o *storage.Options) (end func()) {
	bar := progress.New(doing, s.Stderr, slog.New(slog.NewTextHandler(s.Stderr, nil)))
	o.Progress = bar.Show
	return bar.End
}

type initCommand struct {
	Cluster string `required:"" placeholder:"ADDR" help:"Address on which this node will listen for the other nodes."`
	KeyFile
	Advertise string `placeholder:"ADDR" help:"Address at which the other nodes reach this one. Default: the value of --cluster."`
	Directory
	MaxItemSize string `placeholder:"SIZE" default:"1MiB" help:"Maximum combined size of a key and its value. Every node must be started with this value."`
	Evict       string `placeholder:"POLICY" default:"none" help:"Which items the full cluster evicts: none, expiring or any. 'weensydb cluster evict' changes it."`
}

// Help returns the detailed help text.
func (*initCommand) Help() string {
	return `Makes DIR the first node of a new cluster, and writes the key file if it does not exist. Run it ` +
		`once, on one machine; the other nodes start with 'weensydb serve --join'. To create a cluster without ` +
		`existing data, use 'weensydb cluster create' instead.

The data of a stopped single node is converted in place, with its CAS tokens, locks and prepared transactions. After an interruption, run the command again. To return to a single node, take a backup and restore it.`
}

func (c *initCommand) Run(s *session.Session) error {
	o, err := c.options(s, c.MaxItemSize)
	policy, badPolicy := parseEviction("--evict", c.Evict)
	if err := misused(c.checkAddresses(), err, badPolicy); err != nil {
		return err
	}
	o.Eviction = policy
	created, err := c.ensureKey()
	if err != nil {
		return wrong("--cluster-key", c.ClusterKey, err)
	}
	end := watch(s, "converting", &o)
	id, err := storage.Init(o, cmp.Or(c.Advertise, c.Cluster))
	end()
	if err != nil {
		if created { // a new key beside an existing member would be mistaken for its key
			os.Remove(c.ClusterKey)
		}
		return c.explain(err)
	}
	if id.Address != c.Cluster {
		if err := storage.Pin(c.Dir); err != nil {
			return err
		}
	}
	if created {
		fmt.Fprintf(s.Stdout, "wrote the cluster key to %s; keep it secret\n", textio.Line(c.ClusterKey))
	}
	return s.Say(fmt.Sprintf("%s is node %d of the new cluster %016x. %s", c.Dir, id.Node, id.Cluster, c.nextSteps(id, o)), nil)
}

// nextSteps says how to start the new cluster.
func (c *initCommand) nextSteps(id group.Identity, o storage.Options) string {
	if commands := packaged.StartCommands(c.Dir); commands != "" {
		return "To start it with a configuration of the cluster, run:\n" + commands +
			"\nThe other nodes join once they run without data, and with the same key and max-item-size."
	}
	common := []string{"--cluster-key", c.ClusterKey}
	if o.MaxItemSize != weensydb.DefaultConfig().MaxItemSize {
		common = append(common, "--max-item-size", c.MaxItemSize)
	}
	flags := textio.ShellJoin(common...)
	return fmt.Sprintf("Start it:\n  %s %s\n"+
		"Then copy the key to two or four other machines, and run on each:\n"+
		"  weensydb serve --dir DIR --cluster HOST:PORT %s --join %s",
		textio.ShellJoin("weensydb", "serve", "--dir", c.Dir, "--cluster", c.Cluster), flags, flags, textio.ShellJoin(id.Address))
}

func (c *initCommand) checkAddresses() error {
	listen := serve.CheckPeerListener(c.Cluster)
	if c.Advertise != "" {
		return errors.Join(wrong("--cluster", c.Cluster, listen), wrong("--advertise", c.Advertise, serve.CheckPeerAddress(c.Advertise)))
	}
	if listen == nil && serve.CheckPeerAddress(c.Cluster) != nil {
		listen = serve.ErrWildcard
	}
	return wrong("--cluster", c.Cluster, listen)
}

// ensureKey checks the key file, or writes it if it is missing.
func (c *initCommand) ensureKey() (created bool, err error) {
	if _, err = transport.LoadKey(c.ClusterKey); !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	_, err = transport.CreateKey(c.ClusterKey)
	return err == nil, err
}

type recoverCommand struct {
	Directory
	Advertise string `placeholder:"ADDR" help:"New cluster address of this node. Default: its current one."`
	Force     bool   `help:"Recover although a node is running at the address of another member."`
	backupfile.TokenFlag
}

// Help returns the detailed help text.
func (*recoverCommand) Help() string {
	return `Use this only if a majority of the voters is lost for good. Stop all remaining nodes, and run it on the one with the most recent data. DIR becomes the only node of a new cluster, with every write in its log.

Acknowledged writes that had not reached this node are lost, and writes that were never acknowledged may take effect. The other nodes must not run again with their old data: move their directories away, and start them with --join. If another of them was recovered before and has granted locks, give --after-token.

With shards, this concerns only the shard of DIR, and the other shards keep running. Start the recovered node with a node of another shard in --join, even if it was down when the other shards were added. The shard can lose its part of a cross-shard transaction, and keys that moved to it while this node was down or behind.`
}

func (c *recoverCommand) Run(s *session.Session) error {
	o, err := c.options(s, "")
	if c.Advertise != "" {
		err = errors.Join(err, wrong("--advertise", c.Advertise, serve.CheckPeerAddress(c.Advertise)))
	}
	if err := misused(err, c.CheckToken()); err != nil {
		return err
	}
	o.AfterToken = c.AfterToken
	if !c.Force {
		o.Confirm = checkStopped
	}
	end := watch(s, "recovering", &o)
	r, err := storage.Recover(o, c.Advertise)
	end()
	if errors.Is(err, storage.ErrEmpty) || errors.Is(err, storage.ErrSingleNode) {
		return exit.Misused("%s is not a member of a cluster: --dir must be the directory of a surviving node", c.Dir)
	}
	if err == nil && c.Advertise != "" {
		err = storage.Pin(c.Dir)
	}
	if err != nil {
		return c.explain(err)
	}
	fmt.Fprintf(s.Stderr, "weensydb: warning: acknowledged writes that had not reached node %d are lost\n", r.Before.Node)
	if id := r.Identity; r.Sharded {
		warn(s, fmt.Sprintf("stop all other nodes of shard %d and move their directories away; keep the other shards running", id.Shard))
		return s.Say(fmt.Sprintf("%s is node %d of the recovered shard %d, with its log up to entry %d.\n"+
			"Start it at %s, then start the other nodes, empty, with --shard %[3]d.\n"+
			"A --join that lists all nodes needs no change. "+
			"Otherwise, its --join must include a node of another shard, and theirs must include %[5]s.",
			c.Dir, id.Node, id.Shard, r.Last.Index, id.Address), nil)
	}
	fmt.Fprintln(s.Stderr, "weensydb: warning: stop all other nodes of the old cluster and move their directories away, or clients may reach two clusters")
	return s.Say(fmt.Sprintf("%s is node %d of the new cluster %016x, with the log of cluster %016x up to entry %d.\n"+
		"Start it at %s, then start the other nodes, empty. If their --join lacks %[6]s, add it.",
		c.Dir, r.Identity.Node, r.Identity.Cluster, r.Before.Cluster, r.Last.Index, r.Identity.Address), nil)
}

// probeTimeout bounds the search for members that are still running.
const probeTimeout = 2 * time.Second

// checkStopped refuses a recovery that would leave two clusters running.
func checkStopped(others []group.Member) error {
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	running := chans.InParallel(others, func(m group.Member) bool { return transport.Answers(ctx, m.Address) })
	if i := slices.Index(running, true); i >= 0 {
		return exit.Refused("a node is still running at %s, the address of member %d: stop all other nodes first, or pass --force; nothing was changed",
			textio.Line(others[i].Address), others[i].ID)
	}
	return nil
}
