package serve

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"

	"weensydb"
	"weensydb/internal/backend/config"
	"weensydb/internal/base/sys/disk"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cluster"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/server/host"
	"weensydb/internal/storage/wal"
)

// openMember starts a member of a cluster and opens its client listeners.
func (p *process) openMember(settings config.Settings) (*instance, error) {
	m := p.member
	if m.joining {
		if err := checkCanServe(&settings); err != nil {
			return nil, err
		}
	}
	peers, err := net.Listen("tcp", m.listen)
	if err != nil {
		return nil, &weensydb.ListenError{Listener: "cluster", Address: m.listen, Err: err}
	}
	node, err := cluster.Start(context.Background(), cluster.Config{
		Config: p.resolve(settings), MaxMemory: p.maxMemory,
		Listener: peers.(*net.TCPListener), Listen: m.listen, Advertise: m.advertise, Key: m.key,
		Join: m.join, Bootstrap: m.bootstrap, Shard: m.shard, EnableShards: m.enableShards, AllowMove: m.allowMove,
		ElectionTimeout: m.electionTimeout, LeaseClock: m.leaseClock(),
		Waiting: func(reason string) {
			m.waiting.Store(&reason)
			p.systemd.waiting(reason)
		},
	})
	if err != nil {
		return nil, p.explainMember(err)
	}
	listeners, err := host.Listen(&settings)
	if err != nil {
		return nil, errors.Join(err, node.Close())
	}
	node.ServeAll(listeners)
	p.adviseOnBootstrap()
	status := node.Status()
	if status.Memory > settings.Memory {
		p.resized(status.Memory)
	}
	membership := fmt.Sprintf("node %d at %s", status.ID, status.Address)
	if status.Shard != nil {
		membership = fmt.Sprintf("node %d of shard %d at %s", status.ID, *status.Shard, status.Address)
	}
	if status.Address != m.listen {
		membership += "; listening on " + m.listen
	}
	return &instance{database: node, host: node.Host, member: node, membership: membership, memory: status.Memory}, nil
}

// bootstrapRisk is the reason to remove --bootstrap.
const bootstrapRisk = "with --bootstrap, nodes that start without their disks create a second, empty cluster"

// adviseOnBootstrap warns a member that has --bootstrap. The users of "cluster demo" cannot remove it,
// and Helm charts before 0.8.0 set it by default.
func (p *process) adviseOnBootstrap() {
	switch {
	case p.member.bootstrap == 0, os.Getenv(TetherVariable) != "":
	case os.Getenv("KUBERNETES_SERVICE_HOST") != "":
		p.log.Info(bootstrapRisk + "; remove it now that the cluster exists; with the Helm chart, " +
			"set 'bootstrap: false' in its values")
	default:
		p.Warnings = append(p.Warnings, "the cluster exists, so remove the bootstrap setting from every node: "+
			bootstrapRisk+"; a member needs it only for a start at a new address")
	}
}

// checkCanServe tries the directory and the listeners of a new node. One that failed after joining
// would stay in the cluster as an unreachable learner.
func checkCanServe(settings *config.Settings) error {
	if err := disk.MakeDir(settings.Dir); err != nil {
		return err
	}
	lock, err := os.OpenFile(disk.Join(settings.Dir, "lock"), os.O_WRONLY|os.O_CREATE, 0o600) // an empty directory may have it
	if err != nil {
		return err
	}
	lock.Close()
	listeners, err := host.Listen(settings)
	listeners.Close()
	return err
}

// explainMember adds what to do to an error of a member. An error that a restart cannot fix gets
// the exit code of a configuration error, after which systemd does not restart the service.
func (p *process) explainMember(err error) error {
	var refusal *transport.Refusal
	refused := errors.As(err, &refusal)
	start := "start it with --join"
	if len(p.member.join) > 0 {
		start = "start it"
	}
	switch dir := p.Config.Dir; {
	case errors.Is(err, shard.ErrUnlisted):
		return exit.Misused("%w; to add the machine again, move %s away and %s", err, dir, start)
	case errors.Is(err, cluster.ErrRemoved), refused && refusal.Cause == transport.Removed:
		return exit.Misused("%w; to add the machine again, move %s away and %s", cluster.ErrRemoved, dir, start)
	case errors.Is(err, storage.ErrEmpty):
		return exit.Misused("%s is not a member of a cluster: add --join with the addresses of the nodes; "+
			"for a new cluster, then run 'weensydb cluster create'", dir)
	case errors.Is(err, storage.ErrSingleNode):
		return exit.Misused("%s holds the data of a single node: convert it to a new cluster with '%s', or use an empty directory with --join", dir, p.initCommand())
	case refused, errors.Is(err, cluster.ErrLostLog), errors.Is(err, cluster.ErrUnprotected):
		return exit.Misused("%w", err)
	}
	return err
}

// initCommand returns the command that creates a cluster with the settings of this process.
func (p *process) initCommand() string {
	words := []string{"weensydb", "cluster", "init", "--dir", p.Config.Dir, "--cluster", p.member.listen, "--cluster-key", p.member.keyFile}
	if p.member.advertise != "" && p.member.advertise != p.member.listen {
		words = append(words, "--advertise", p.member.advertise)
	}
	if size := p.Config.MaxItemSize; size != config.Default().MaxItemSize {
		words = append(words, "--max-item-size", sizeText(size))
	}
	if p.hasEvictionPolicy() {
		words = append(words, "--evict", string(p.Config.Evict))
	}
	return textio.ShellJoin(words...)
}

// explainSingle adds what to do to the error of a single node in the directory of a member.
func explainSingle(err error, dir string) error {
	if errors.Is(err, wal.ErrMember) {
		return exit.Misused("%s belongs to a member of a cluster: start it with 'weensydb serve --cluster ADDR --cluster-key FILE'", dir)
	}
	return err
}
