package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"time"

	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/cluster/transport"
)

// joinTimeouts is how many election timeouts a new node tries to reach the cluster, whose nodes
// may be starting at the same time.
const joinTimeouts = 30

// openStorage opens the directory. If that is empty, it joins the cluster first.
func (n *Node) openStorage(ctx context.Context) (err error) {
	c := &n.config
	options := storage.Options{
		Dir: c.Dir, Memory: c.Engine.Memory, MaxItemSize: c.Engine.MaxItemSize, Logger: n.logger,
		Progress: c.Progress, OnSync: n.syncs.Record, Synced: n.onSynced,
	}
	n.storage, err = storage.Open(options)
	switch {
	case errors.Is(err, storage.ErrEmpty) && c.Join != "":
		identity, err := n.join(ctx)
		if err != nil {
			return fmt.Errorf("cannot join the cluster at %s: %w", c.Join, err)
		}
		n.storage, err = storage.Create(options, identity)
		return err
	case err != nil:
		return err
	}
	if err = n.checkAddress(n.storage.Identity()); err == nil {
		err = n.checkJoin(ctx)
	}
	if err != nil {
		return errors.Join(err, n.storage.Close())
	}
	return nil
}

// checkJoin refuses to lead a cluster of one beside the cluster that Join names, as would happen
// after "cluster init" on a replaced disk. Other members ignore Join: the node there may be the stale one.
func (n *Node) checkJoin(ctx context.Context) error {
	c, id := &n.config, n.storage.Identity()
	if c.Join == "" || c.Join == id.Address || len(n.storage.Newest().Membership.Members) != 1 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, n.leaderWait())
	defer cancel()
	a, err := exchange(ctx, c.Key, c.Join, 0, &call{Forwarded: true})
	if err != nil || a.Cluster == id.Cluster {
		return nil
	}
	return &transport.Refusal{Cause: transport.WrongCluster, Text: fmt.Sprintf(
		"%s is the only node of cluster %016x, but --join %s belongs to cluster %016x: empty the directory to join that one, or remove --join",
		c.Dir, id.Cluster, c.Join, a.Cluster)}
}

// checkAddress refuses a directory that belongs to a node at another address.
func (n *Node) checkAddress(id group.Identity) error {
	given := cmp.Or(n.config.Advertise, n.config.Listener.Addr().String())
	if given == id.Address || n.config.Advertise == "" && port(given) == port(id.Address) {
		return nil
	}
	return &transport.Refusal{Cause: transport.Copied, Text: fmt.Sprintf("%s belongs to node %d at %s, not %s: it was copied or moved; "+
		"start it at its own address, or join with an empty directory", n.config.Dir, id.Node, id.Address, given)}
}

func port(address string) string {
	_, port, _ := net.SplitHostPort(address)
	return port
}

// join asks for admission as a learner.
func (n *Node) join(ctx context.Context) (group.Identity, error) {
	c := &n.config
	me := group.Member{
		Address: cmp.Or(c.Advertise, c.Listener.Addr().String()),
		Memory:  c.Engine.Memory, MaxVersion: group.MaxVersion, Token: rand.Uint64() | 1,
	}
	if err := CheckAddress(me.Address); err != nil {
		return group.Identity{}, fmt.Errorf("%w; set --advertise", err)
	}
	if me.Address == c.Join {
		return group.Identity{}, errors.New("that is this node's own address; name another member")
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeouts*max(c.ElectionTimeout, DefaultElectionTimeout))
	defer cancel()
	q := &call{Change: &replica.Request{Kind: replica.Join, Member: me}, MaxItemSize: c.Engine.MaxItemSize}
	var last error
	for {
		a, err := exchange(ctx, c.Key, c.Join, 0, q)
		var refusal *transport.Refusal
		switch {
		case err == nil:
			n.logger.Info("joined the cluster as a learner", "node", a.ID)
			return group.Identity{Cluster: a.Cluster, Node: a.ID, Address: me.Address, MaxItemSize: c.Engine.MaxItemSize}, nil
		case errors.As(err, &refusal):
			return group.Identity{}, err
		case a.Error != "" && !a.Retry:
			return group.Identity{}, &transport.Refusal{Text: a.Error}
		case last == nil:
			n.logger.Warn("cannot join the cluster yet; retrying", "address", c.Join, "err", err)
			last = err
		case ctx.Err() == nil:
			last = err
		}
		if !sleep(ctx, min(c.ElectionTimeout/5, time.Second)) {
			return group.Identity{}, last
		}
	}
}

// CheckAddress reports why other nodes could not use an advertised address.
func CheckAddress(address string) error {
	host, port, err := net.SplitHostPort(address)
	number, _ := strconv.ParseUint(port, 10, 16)
	switch {
	case err != nil || number == 0 || strconv.FormatUint(number, 10) != port || len(address) > maxAddress ||
		strings.ContainsFunc(host, func(r rune) bool { return r <= ' ' || r > '~' }):
		return fmt.Errorf("the peer address %.80q must be host:port, with a port from 1 to 65535", address)
	case host == "" || net.ParseIP(host).IsUnspecified():
		return fmt.Errorf("other nodes cannot connect to the wildcard address %s", address)
	}
	return nil
}

// maxAddress allows for the longest host name and a port.
const maxAddress = 261
