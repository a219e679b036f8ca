// Package peer implements the peer command: mutual exclusion, election and agreement without a server.
package peer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"runtime"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/child"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/logqueue"
	"weensydb/internal/cli/ports"
	"weensydb/internal/cli/session"
	"weensydb/internal/storage/wal"
	"weensydb/peer"
)

// Command runs a command while no other peer does.
type Command struct {
	What string `arg:"" name:"PRIMITIVE" enum:"mutex,elect,agree,keygen" help:"'mutex' runs the command once under a lock; 'elect' runs it while this peer is the leader. 'agree' and 'keygen' have their own flags."`

	ID         string   `name:"id" required:"" env:"-" placeholder:"ID" help:"ID of this peer in --peers."`
	Peers      peerList `required:"" placeholder:"ID=ADDR,..." help:"All peers, including this one; the IDs must match on all peers. ADDR is host:port, udp:host:port or unix:/path."`
	SecretFile string   `env:"-" placeholder:"FILE" help:"File with a shared secret of at least 16 bytes that authenticates messages."`
	Insecure   bool     `env:"-" help:"Allow a non-loopback listen address without a secret."`
	Dir        string   `env:"-" placeholder:"DIR" help:"Directory for this peer's protocol state. Default: weensydb-peer-ID for ricart-agrawala, otherwise weensydb-peer-ID-ALGORITHM."`

	Algorithm string         `env:"-" enum:",ricart-agrawala,coordinator,token-ring,bully" placeholder:"NAME" default:"" help:"For mutex: ricart-agrawala (default), coordinator or token-ring. For elect: bully. Must match on all peers."`
	Views     bool           `env:"-" negatable:"" default:"true" help:"Continue without unresponsive peers while a majority is reachable. Must match on all peers."`
	TTL       time.Duration  `env:"-" placeholder:"D" default:"5s" help:"How long an unresponsive peer can keep a lock. Must match on all peers."`
	Wait      *time.Duration `env:"-" placeholder:"D" help:"Maximum time to wait for the lock or the leadership; unlimited if omitted."`
	Name      string         `env:"-" placeholder:"NAME" default:"mutex" help:"Name of the lock, for mutex."`
}

// Help returns the detailed help text.
func (*Command) Help() string {
	const peers = "1=127.0.0.1:7001,2=127.0.0.1:7002,3=127.0.0.1:7003"
	setPeers, shell, fence := "export WEENSYDB_PEERS="+peers, "sh -c", "$WEENSYDB_FENCE"
	if runtime.GOOS == "windows" {
		setPeers, shell, fence = "$env:WEENSYDB_PEERS = '"+peers+"'", "powershell -Command", "$env:WEENSYDB_FENCE"
	}
	return `Runs the command after '--' while holding a lock shared by a fixed group of peers, and exits with the command's status. Try it in three shells, with --id 1, 2 and 3:

  ` + setPeers + `

  weensydb peer mutex --id 1 -- ` + shell + ` 'echo ` + fence + `; sleep 3'

After its command ends, a peer keeps running until the others have finished, because they need its replies; Ctrl-C exits immediately. Without a command, it only replies to the others until Ctrl-C.

If a peer dies, the others continue after the TTL (somewhat later with an algorithm other than ricart-agrawala), provided they are a majority. A peer that is partitioned from the majority loses the lock within one TTL: its command is terminated, and killed before another peer can get the lock. The command's environment has a monotonically increasing fencing token in WEENSYDB_FENCE, so that a resource can reject writes from a stale holder.

'elect' runs the command on the live peer with the highest ID. If a higher peer starts or the majority is lost, the command is terminated, and runs again when the peer is re-elected. When the command exits by itself, the next peer takes over.

--no-views runs ricart-agrawala as published in 1981: a dead peer blocks all others forever, and a restarted peer can break mutual exclusion.

For agreement among peers that may lie, see 'weensydb peer agree --help' and 'weensydb peer keygen --help'.

Other exit codes: 1 if the lock was lost or not acquired within --wait; 2 for a usage error.`
}

// Run executes the command.
func (c *Command) Run(s *session.Session) error {
	config, err := c.config()
	if err != nil {
		return err
	}
	ctx, stop := child.Supervise(s)
	defer stop()
	log := logqueue.New(os.Stderr) // a stalled reader must not delay replies to other peers
	defer log.Close()
	config.Logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	p, err := peer.Join(config)
	switch {
	case ports.IsInUse(err), errors.Is(err, wal.ErrInUse):
		return exit.Refused("%w: is peer %s already running? Each peer needs its own --id", err, c.ID)
	case err != nil:
		return exit.Refused("%w", err)
	}
	if len(s.Child) == 0 {
		fmt.Fprintf(s.Stderr, "Peer %s is replying to the other peers; press Ctrl-C to exit.\n", c.ID)
		p.Leave(ctx) // it wants no lock: who would wait only for that may go
		select {
		case <-ctx.Done():
		case <-p.Life().Done():
		}
		return child.Explain(p.Close())
	}
	run := c.runAlone
	if c.What == "elect" {
		run = c.runAsLeader
	}
	if err = run(ctx, s, p); err != nil {
		err = &exit.Failure{Code: s.Report(err)} // told now: the others may need us for long
	}
	quiet := tellAway(s, p, "Waiting for the other peers to finish; press Ctrl-C to exit now.")
	p.Leave(ctx) // if it is interrupted, that was asked for
	quiet()
	return errors.Join(err, child.Explain(p.Close()))
}

// config reads the command line.
func (c *Command) config() (config peer.Config, err error) {
	if c.What != "mutex" && c.What != "elect" {
		return config, exit.Misused("%[1]s must directly follow 'peer', and has its own flags: see 'weensydb peer %[1]s --help'", c.What)
	}
	if c.Wait != nil {
		if err := session.Above0("--wait", *c.Wait); err != nil {
			return config, err
		}
	}
	config = peer.Config{
		ID: c.ID, Peers: c.Peers, Classic: !c.Views, TTL: c.TTL, Dir: c.Dir, Insecure: c.Insecure,
	}
	if config.Algorithm, err = c.algorithm(); err != nil {
		return config, err
	}
	if c.Dir == "" {
		config.Dir = "weensydb-peer-" + c.ID
		if config.Algorithm != peer.RicartAgrawala {
			config.Dir += "-" + string(config.Algorithm)
		}
	}
	if c.SecretFile != "" {
		if config.Secret, err = readSecret(c.SecretFile); err != nil {
			return config, exit.Misused("--secret-file: %w", err)
		}
	}
	if err := config.Validate(); err != nil {
		return config, exit.Misused("%w", err)
	}
	return config, nil
}

// algorithm returns the one that --algorithm names, or the default of the primitive.
func (c *Command) algorithm() (peer.Algorithm, error) {
	algorithm, elect := peer.Algorithm(c.Algorithm), c.What == "elect"
	switch {
	case algorithm == "" && elect:
		return peer.Bully, nil
	case algorithm == "":
		return peer.RicartAgrawala, nil
	case elect != (algorithm == peer.Bully):
		return "", exit.Misused("--algorithm %s does not apply to %s: mutex takes ricart-agrawala, coordinator or token-ring, and elect takes bully", algorithm, c.What)
	}
	return algorithm, nil
}

// runAlone runs the command with the lock.
func (c *Command) runAlone(ctx context.Context, s *session.Session, p *peer.Peer) error {
	grant, err := c.acquire(ctx, s, p, "Waiting for the lock.", p.Mutex(c.Name).Lock)
	if err != nil {
		return err
	}
	return child.RunLocked(ctx, s, grant)
}

// acquire calls lock within --wait, and prints notice if that takes long.
func (c *Command) acquire(ctx context.Context, s *session.Session, p *peer.Peer, notice string, lock func(context.Context) (*peer.Grant, error)) (*peer.Grant, error) {
	if c.Wait != nil {
		waiting, cancel := context.WithTimeoutCause(ctx, *c.Wait, fmt.Errorf("not acquired within %v", *c.Wait))
		defer cancel()
		ctx = waiting
	}
	defer tellAway(s, p, notice)()
	grant, err := lock(ctx)
	return grant, child.Explain(err)
}

// tellAway says, unless it is stopped within a second, what is awaited, and which peers do not
// answer, whenever that is another than before.
func tellAway(s *session.Session, p *peer.Peer, what string) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	told := make(chan struct{})
	go func() {
		defer close(told)
		for last := ""; chans.Sleep(ctx, time.Second); {
			text := what + "\n"
			if err := p.Away(); err != nil {
				text += textio.Lines(err.Error()) + "\n"
			}
			if text != last {
				io.WriteString(s.Stderr, text)
			}
			last = text
		}
	}()
	return func() { cancel(); <-told }
}

const maxSecret = 4096 // bytes

// readSecret reads a file without the white space around.
func readSecret(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	secret, err := io.ReadAll(io.LimitReader(f, maxSecret+1))
	if err == nil && len(secret) > maxSecret {
		err = fmt.Errorf("%s is larger than %d bytes", name, maxSecret)
	}
	secret = bytes.TrimSpace(secret)
	if err == nil && len(secret) == 0 { // no secret at all is something else
		err = fmt.Errorf("%s is empty", name)
	}
	return secret, err
}
