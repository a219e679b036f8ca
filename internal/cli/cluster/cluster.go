// Package cluster implements the cluster command, which creates and administers a cluster.
package cluster

import (
	"errors"

	"weensydb/internal/cli/exit"
)

// Command groups the subcommands of cluster.
type Command struct {
	Demo      demoCommand      `cmd:"" group:"Getting started:" help:"Run three local nodes to try a cluster, until Ctrl-C."`
	Create    createCommand    `cmd:"" set:"timeout=5m" group:"Getting started:" help:"Create a cluster from running nodes that have no data."`
	Init      initCommand      `cmd:"" group:"Getting started:" help:"Create a cluster from the data of a single node or of a restored backup."`
	Status    statusCommand    `cmd:"" group:"Getting started:" help:"Show the role and state of every node."`
	Transfer  transferCommand  `cmd:"" set:"timeout=30s" group:"Changing a cluster:" help:"Make another node the leader."`
	Remove    removeCommand    `cmd:"" set:"timeout=30s" group:"Changing a cluster:" help:"Remove a node from the cluster."`
	Upgrade   upgradeCommand   `cmd:"" set:"timeout=30s" group:"Changing a cluster:" help:"Switch to the newest data format that every node supports."`
	Evict     evictCommand     `cmd:"" set:"timeout=30s" group:"Changing a cluster:" help:"Set which items a full cluster evicts."`
	Unprotect unprotectCommand `cmd:"" set:"timeout=30s" group:"Changing a cluster:" help:"Let the nodes restart without users or a client CA."`
	Shard     shardCommand     `cmd:"" group:"Shards:" help:"Enable shards, remove one, or give up one that is lost."`
	Key       keyCommand       `cmd:"" group:"The cluster key:" help:"Create the cluster key, or replace it in three steps."`
	Restore   restoreCommand   `cmd:"" set:"timeout=60s" group:"Disaster recovery:" help:"Load a backup into an empty, running cluster with shards."`
	Recover   recoverCommand   `cmd:"" group:"Disaster recovery:" help:"Create a new cluster from one survivor, after a majority is lost for good."`
}

// Help returns the detailed help text.
func (*Command) Help() string {
	return `A cluster of 3 nodes survives the loss of one, and a cluster of 5 the loss of two. Clients ` +
		`connect to any node. To try one, run 'weensydb cluster demo'.

For production, 'weensydb setup' generates and installs the configuration, certificates and keys of ` +
		`all machines. 'weensydb cluster create' then creates the cluster. To do it by hand, make a key:

  weensydb cluster key new --cluster-key cluster.key

Copy it to three machines, and run on each, with its own name in --cluster:

  weensydb serve --cluster db1:6164 --cluster-key cluster.key --join db1:6164,db2:6164,db3:6164

Then run once:

  weensydb cluster create --cluster db1:6164 --cluster-key cluster.key

If a cluster was created with --bootstrap, remove that setting from its nodes. With it, nodes that ` +
		`start without their disks create a second, empty cluster.

See docs/cluster.md.`
}

// KeyFile holds the --cluster-key flag. Commands embed it.
type KeyFile struct {
	ClusterKey string `required:"" placeholder:"FILE" help:"Key file of the cluster."`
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
