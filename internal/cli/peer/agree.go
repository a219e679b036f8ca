package peer

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/logqueue"
	"weensydb/internal/cli/ports"
	"weensydb/internal/cli/session"
	"weensydb/internal/protocols/byzantine"
	"weensydb/internal/protocols/node"
	"weensydb/internal/storage/wal"
	"weensydb/machine"
)

// Agreement is the grammar of 'peer agree' and 'peer keygen'. It is separate from Command, whose
// primitive is an argument that can follow the flags.
type Agreement struct {
	Peer struct {
		Agree  agreeCommand  `cmd:"" help:"Agree on an ordered list of decisions, although some peers may lie."`
		Keygen keygenCommand `cmd:"" help:"Create the private keys and the group file for 'peer agree'."`
	} `cmd:""`
}

// IsAgreement reports whether a command line belongs to the grammar Agreement.
func IsAgreement(args []string) bool {
	return len(args) > 1 && args[0] == "peer" && (args[1] == "agree" || args[1] == "keygen")
}

type agreeCommand struct {
	Key     string        `required:"" env:"-" placeholder:"FILE" help:"This peer's private key, from 'weensydb peer keygen'."`
	Group   string        `env:"-" placeholder:"FILE" default:"group.txt" help:"The IDs, addresses and public keys of all peers."`
	Dir     string        `env:"-" placeholder:"DIR" help:"Directory for this peer's votes and decisions. Default: weensydb-peer-ID-agree."`
	Timeout time.Duration `env:"-" placeholder:"D" default:"2s" help:"How long the oldest proposal may wait before the primary is replaced."`
	Count   *uint64       `env:"-" placeholder:"N" help:"Exit after decision N, once the other peers have it too or have had 10s to catch up."`
	Lie     bool          `env:"-" help:"For teaching: act as a faulty peer. As the primary, send each peer a different proposal."`
}

// Help returns the detailed help text.
func (*agreeCommand) Help() string {
	return `Each line of standard input is a proposal, of up to 4096 bytes. Every honest peer prints the same decisions in the same order: a number, the ID of the proposer, and the text with control characters escaped. The peers run PBFT, so 3f+1 of them tolerate f that crash or lie. Try it in four shells, with the keys 1 to 4:

  weensydb peer keygen --peers 1=127.0.0.1:7001,2=127.0.0.1:7002,3=127.0.0.1:7003,4=127.0.0.1:7004

  weensydb peer agree --key 1.key

At the end of its input, a peer keeps voting and printing until Ctrl-C or --count. A restarted peer prints all decisions again, from number 1.

The database does not use this protocol: it replicates with Raft, and tolerates only crashes.

Exit codes: 0 after Ctrl-C or --count; 1 if a line was rejected or the peer failed; 2 for a usage error.`
}

// Run executes the command.
func (c *agreeCommand) Run(s *session.Session) error {
	config, core, err := c.config()
	if err != nil {
		return err
	}
	interrupted, stop := exit.NotifyStop()
	defer stop()
	ctx, end := context.WithCancelCause(interrupted)
	defer end(nil)
	log := logqueue.New(s.Stderr) // a stalled reader must not delay votes
	defer log.Close()
	in, out := newProposer(log), newPrinter(s.Stdout, c.Count)
	config.Logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	config.Notify = func(notice any) {
		switch notice := notice.(type) {
		case byzantine.Decided:
			out.add(notice)
		case byzantine.Accepted:
			in.accept(notice)
		case byzantine.Info:
			fmt.Fprintf(log, "Peer %s: %s.\n", config.ID, notice)
		case error:
			end(exit.Refused("%s: %w; use another --dir", config.Dir, notice))
		}
	}
	n, err := node.Start(config, core)
	if ports.IsInUse(err) || errors.Is(err, wal.ErrInUse) {
		return exit.Refused("%w: is peer %s already running? Each peer needs its own --key", err, config.ID)
	} else if err != nil {
		return exit.Refused("%w", err)
	}
	defer context.AfterFunc(n.Life(), func() { end(context.Cause(n.Life())) })()
	go in.run(ctx, s.Stdin, n)
	go reportUnreachable(ctx, log, n, c.Timeout)
	go func() {
		err := out.run(ctx)
		if err == nil {
			linger(ctx, log, n, c.Timeout)
		}
		end(exit.Ended(err))
	}()
	<-ctx.Done()
	err = context.Cause(ctx)
	if closed := n.Close(); interrupted.Err() != nil || errors.Is(err, context.Canceled) {
		err = closed
	}
	if err == nil && in.rejected.Load() {
		return &exit.Failure{Code: exit.CodeRefused} // already reported
	}
	return err
}

// config reads the key and the group.
func (c *agreeCommand) config() (config node.Config, core machine.Machine, err error) {
	if err := session.Above0("--timeout", c.Timeout); err != nil {
		return config, nil, err
	}
	if c.Count != nil && *c.Count == 0 {
		return config, nil, exit.Misused("--count 0: decisions are numbered from 1")
	}
	key, err := readFile("--key", c.Key, parseKey)
	if err != nil {
		return config, nil, err
	}
	group, err := readFile("--group", c.Group, parseGroup)
	if err != nil {
		return config, nil, err
	}
	self := slices.IndexFunc(group, func(m member) bool { return bytes.Equal(m.key, key.public()) })
	if self < 0 {
		return config, nil, exit.Misused("--key %s does not belong to any peer in %s", c.Key, c.Group)
	}
	id := group[self].id
	config = node.Config{
		ID: id, Protocol: "pbft", Dir: cmp.Or(c.Dir, "weensydb-peer-"+string(id)+"-agree"),
		Nodes: map[machine.NodeID]string{}, LinkSecrets: map[machine.NodeID][]byte{}, Coalesce: true,
	}
	settings := byzantine.Config{ID: id, Key: key.signing, Timeout: c.Timeout}
	for _, m := range group {
		settings.Replicas = append(settings.Replicas, byzantine.Member{ID: m.id, Key: m.key[:ed25519.PublicKeySize]})
		config.Nodes[m.id] = m.address
		config.Protocol += fmt.Sprintf(" %x", m.key) // peers with different group files then say so
		if m.id == id {
			continue
		}
		if config.LinkSecrets[m.id], err = key.linkSecret(id, m); err != nil {
			return config, nil, exit.Misused("--group %s: the public key of peer %s is invalid: %w", c.Group, m.id, err)
		}
	}
	replica, err := byzantine.NewReplica(settings)
	if err != nil {
		return config, nil, exit.Misused("%w", err)
	}
	if c.Lie {
		return config, byzantine.Liar(replica), nil
	}
	return config, replica, nil
}

// readFile parses the file that a flag names.
func readFile[T any](flag, name string, parse func(string) (T, error)) (parsed T, err error) {
	text, err := textio.ReadFile(name, maxKeyFile)
	if err == nil {
		parsed, err = parse(text)
	}
	if errors.Is(err, os.ErrNotExist) {
		return parsed, exit.Misused("%s: %w; 'weensydb peer keygen' creates it", flag, err)
	} else if err != nil {
		return parsed, exit.Misused("%s %s: %w", flag, name, err)
	}
	return parsed, nil
}

// linger keeps a peer that is done available to those that are not.
func linger(ctx context.Context, log *logqueue.Writer, n *node.Node, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, max(10*time.Second, 2*timeout))
	defer cancel()
	defer time.AfterFunc(2*time.Second, func() { fmt.Fprintln(log, "Waiting for the other peers to catch up; press Ctrl-C to exit now.") }).Stop()
	for level := false; !level; {
		state, err := n.State()
		level = err != nil || len(state.(byzantine.Status).Behind) == 0
		if !chans.Sleep(ctx, timeout/3) { // long enough for a STATUS, which tells the others about this peer
			return
		}
	}
}

// reportUnreachable says when a peer stops or resumes taking messages.
func reportUnreachable(ctx context.Context, log *logqueue.Writer, n *node.Node, timeout time.Duration) {
	unreachable := map[machine.NodeID]bool{}
	for chans.Sleep(ctx, max(timeout, time.Second)) {
		owing := n.Owing()
		for id := range unreachable {
			if owing[id].Why == nil {
				delete(unreachable, id)
				fmt.Fprintf(log, "Peer %s is reachable again.\n", id)
			}
		}
		for id, debt := range owing {
			if debt.Why != nil && !unreachable[id] {
				unreachable[id] = true
				fmt.Fprintf(log, "Peer %s is unreachable: %s\n", id, textio.Excerpt(debt.Why.Error(), 2*exit.MaxExcerpt))
			}
		}
	}
}
