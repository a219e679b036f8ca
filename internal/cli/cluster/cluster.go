// Package cluster implements the cluster command, which creates and administers a cluster.
package cluster

import (
	"context"
	"errors"
	"net"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/serve"
	"weensydb/internal/cli/session"
	"weensydb/internal/cluster"
)

// Command groups the subcommands of cluster.
type Command struct {
	Demo     demoCommand     `cmd:"" group:"Getting started:" help:"Run three local nodes to try a cluster, until Ctrl-C."`
	Init     initCommand     `cmd:"" group:"Getting started:" help:"Create a cluster from the data of a single node or of a restored backup."`
	Status   statusCommand   `cmd:"" group:"Getting started:" help:"Show the role and state of every node."`
	Transfer transferCommand `cmd:"" set:"timeout=30s" group:"Changing a cluster:" help:"Make another node the leader."`
	Remove   removeCommand   `cmd:"" set:"timeout=30s" group:"Changing a cluster:" help:"Remove a node from the cluster."`
	Upgrade  upgradeCommand  `cmd:"" set:"timeout=30s" group:"Changing a cluster:" help:"Switch to the newest data format that every node supports."`
	Evict    evictCommand    `cmd:"" set:"timeout=30s" group:"Changing a cluster:" help:"Set which items a full cluster evicts."`
	Shard    shardCommand    `cmd:"" group:"Shards:" help:"Enable shards, remove one, or give up one that is lost."`
	Key      keyCommand      `cmd:"" group:"The cluster key:" help:"Create the cluster key, or replace it in three steps."`
	Restore  restoreCommand  `cmd:"" set:"timeout=60s" group:"Disaster recovery:" help:"Load a backup into an empty, running cluster with shards."`
	Recover  recoverCommand  `cmd:"" group:"Disaster recovery:" help:"Create a new cluster from one survivor, after a majority is lost for good."`
}

// Help returns the detailed help text.
func (*Command) Help() string {
	return `A cluster of 3 nodes survives the loss of one, and a cluster of 5 the loss of two. Clients connect to any node. To try one, run 'weensydb cluster demo'. To create one, make a key:

  weensydb cluster key new --cluster-key cluster.key

Copy it to three machines, and run on each, with its own name in --cluster:

  weensydb serve --cluster db1:6164 --cluster-key cluster.key --join db1:6164,db2:6164,db3:6164 --bootstrap 3

See docs/cluster.md.`
}

// KeyFile holds the --cluster-key flag. Commands embed it.
type KeyFile struct {
	ClusterKey string `required:"" placeholder:"FILE" help:"Key file of the cluster."`
}

// Remote holds the flags of the commands that talk to a running cluster.
type Remote struct {
	Cluster string `required:"" placeholder:"ADDR" help:"Cluster address of any node: the host:port in its own --cluster."`
	KeyFile
	Timeout time.Duration `placeholder:"D" default:"${timeout}" help:"How long to wait for the result."`
}

// call runs do within the timeout, and gives its error an exit code.
func (r *Remote) call(do func(context.Context, cluster.Admin) error) error {
	mistakes := []error{session.Above0("--timeout", r.Timeout), wrong("--cluster", r.Cluster, serve.CheckPeerListener(r.Cluster))}
	key, err := serve.LoadKey(r.ClusterKey)
	if err := misused(append(mistakes, wrong("--cluster-key", r.ClusterKey, err))...); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), r.Timeout)
	defer cancel()
	var dial *net.OpError
	switch err := do(ctx, cluster.Admin{Addr: r.Cluster, Key: key}); {
	case err == nil, errors.As(err, new(*exit.Failure)):
		return err
	case errors.As(err, &dial) && dial.Op == "dial":
		return exit.Unreachable("cannot reach %s: %w; --cluster must be the cluster address of a running node", r.Cluster, dial.Err)
	case ctx.Err() != nil:
		return exit.Unreachable("no result from %s within %v: %w", r.Cluster, r.Timeout, err)
	default:
		return err
	}
}

// wrong returns err, if any, as an error in the value of a flag.
func wrong(flag, value string, err error) error {
	if err == nil {
		return nil
	}
	return exit.Misused("%s %s: %w", flag, value, err)
}

// misused joins usage errors. It returns nil if all are nil.
func misused(mistakes ...error) error {
	if err := errors.Join(mistakes...); err != nil {
		return &exit.Failure{Code: exit.CodeUsage, Err: err}
	}
	return nil
}
