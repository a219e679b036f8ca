package cluster

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"time"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/serve"
	"weensydb/internal/cli/session"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/founding"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/cluster/transport"
)

// Remote holds the flags of the commands that talk to a running cluster.
type Remote struct {
	Cluster string `required:"" placeholder:"ADDR" help:"Cluster address of any node: the host:port in its own --cluster. Give several, separated by commas, in case one is down."`
	KeyFile
	Timeout time.Duration `placeholder:"D" default:"${timeout}" help:"How long to wait for the result."`

	chosen string // the address of all calls, once there has been one
}

// maxAddresses is the number of nodes of the largest cluster.
const maxAddresses = shard.MaxShards * founding.MaxNodes

// addresses returns the distinct entries of --cluster, in their order.
func (r *Remote) addresses() (addresses []string) {
	for address := range strings.SplitSeq(r.Cluster, ",") {
		address = strings.TrimSpace(address)
		if address != "" && len(addresses) <= maxAddresses && !slices.Contains(addresses, address) {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

func (r *Remote) checkAddresses() error {
	addresses := r.addresses()
	if len(addresses) == 0 {
		return wrong("--cluster", r.Cluster, errors.New("must be a host:port, or several separated by commas"))
	}
	if len(addresses) > maxAddresses {
		return exit.Misused("--cluster must have at most %d addresses", maxAddresses)
	}
	for _, address := range addresses {
		if err := serve.CheckPeerListener(address); err != nil {
			return wrong("--cluster", textio.Excerpt(address, exit.MaxExcerpt), err)
		}
	}
	return nil
}

// call runs do within the timeout, and gives its error an exit code. All calls of a command go to the same node, so
// none is repeated on another.
func (r *Remote) call(do func(context.Context, admin.Client) error) error {
	return r.withKey(func(ctx context.Context, key *transport.Key) error {
		if r.chosen == "" {
			if err := r.choose(ctx, key); err != nil {
				return err
			}
		}
		return do(ctx, admin.Client{Addr: r.chosen, Key: key})
	})
}

// choose sets r.chosen. If there are several addresses, it looks for a member among them.
func (r *Remote) choose(ctx context.Context, key *transport.Key) error {
	addresses := r.addresses()
	if len(addresses) == 1 {
		r.chosen = addresses[0]
		return nil
	}
	address, err := admin.ChooseNode(ctx, key, addresses)
	switch {
	case errors.Is(err, admin.ErrNoAnswer):
		return exit.Unreachable("%w", err)
	case err != nil:
		return exit.Refused("%w", err)
	}
	r.chosen = address
	return nil
}

// statusLimit is how long one of several nodes has for the status, before another is asked.
const statusLimit = 10 * time.Second

// statusOfAny chooses a node anew, and asks it for the status.
func (r *Remote) statusOfAny(ctx context.Context, key *transport.Key) (admin.Status, error) {
	if err := r.choose(ctx, key); err != nil {
		return admin.Status{}, err
	}
	client := admin.Client{Addr: r.chosen, Key: key}
	if len(r.addresses()) == 1 {
		return client.Status(ctx)
	}
	attempt, cancel := context.WithTimeout(ctx, statusLimit)
	defer cancel()
	status, err := client.Status(attempt)
	if err == nil || ctx.Err() != nil {
		return status, err
	}
	if err := r.choose(ctx, key); err != nil { // the node has just failed
		return admin.Status{}, err
	}
	client.Addr = r.chosen
	return client.Status(ctx)
}

// withKey checks the flags, runs do within the timeout, and gives its error an exit code.
func (r *Remote) withKey(do func(context.Context, *transport.Key) error) error {
	mistakes := []error{session.Above0("--timeout", r.Timeout), r.checkAddresses()}
	key, err := serve.LoadKey(r.ClusterKey)
	if err := misused(append(mistakes, wrong("--cluster-key", r.ClusterKey, err))...); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), r.Timeout)
	defer cancel()
	err = do(ctx, key)
	return r.explainCall(ctx, r.chosen, err)
}

// explainCall gives an exit code to the error of a call to a node. err may be nil.
func (r *Remote) explainCall(ctx context.Context, address string, err error) error {
	var dial *net.OpError
	switch {
	case err == nil, errors.As(err, new(*exit.Failure)):
		return err
	case errors.As(err, &dial) && dial.Op == "dial":
		return exit.Unreachable("cannot reach %s: %w; --cluster must be the cluster address of a running node",
			address, dial.Err)
	case ctx.Err() != nil:
		return exit.Unreachable("no result from %s within %v: %w", address, r.Timeout, err)
	default:
		return err
	}
}
