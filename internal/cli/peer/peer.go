// Package peer implements the peer command: mutual exclusion without a server.
package peer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"time"

	"weensydb/internal/cli/child"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/ports"
	"weensydb/internal/cli/session"
	"weensydb/internal/logqueue"
	"weensydb/internal/textio"
	"weensydb/peer"
	"weensydb/stable"
)

// Command runs a command while no other peer does.
type Command struct {
	What string `arg:"" name:"WHAT" enum:"mutex" help:"What they agree on: 'mutex', who runs its command."`

	ID         string            `name:"id" required:"" env:"-" placeholder:"ID" help:"Which of the peers this is."`
	Peers      map[string]string `required:"" mapsep:"," placeholder:"ID=ADDR,..." help:"All peers, this one too, the same for each: host:port, udp:host:port or unix:/path."`
	SecretFile string            `env:"-" placeholder:"FILE" help:"What all peers know and nobody else, 16 bytes or more."`
	Insecure   bool              `env:"-" help:"Permit listening beyond loopback without a secret."`
	Dir        string            `env:"-" placeholder:"DIR" help:"Where this peer keeps what it has promised. Default: weensydb-peer-ID."`

	Algorithm string         `env:"-" enum:"ricart-agrawala" placeholder:"NAME" default:"ricart-agrawala" help:"How they agree."`
	Views     bool           `env:"-" negatable:"" default:"true" help:"Go on without peers that are silent, if a majority is there. The same for all."`
	TTL       time.Duration  `env:"-" placeholder:"D" default:"5s" help:"How long a silent peer holds up the others, with views. The same for all."`
	Wait      *time.Duration `env:"-" placeholder:"D" help:"How long to wait for the lock. Without it, as long as it takes."`
	Name      string         `env:"-" placeholder:"NAME" default:"mutex" help:"The lock, if there are several."`
}

// Help returns the detailed help text.
func (*Command) Help() string {
	return `Each peer runs what follows '--' while no other does, and exits with its status. There is no server. Run this in three shells, with --id 1, 2 and 3:

  export WEENSYDB_PEERS=1=127.0.0.1:7001,2=127.0.0.1:7002,3=127.0.0.1:7003

  weensydb peer mutex --id 1 -- sh -c 'echo $WEENSYDB_FENCE; sleep 3'

When its command has ended, a peer stays until the others have had their turn, since the algorithm needs its answers; Ctrl-C ends it at once. Without a command it only answers the others, until Ctrl-C.

If a peer dies, the others go on without it after the TTL, as long as they are a majority. If this one is cut off from the majority for as long, its lock is lost: the command is terminated, and killed after 5s. WEENSYDB_FENCE in its environment is a number that grows with every grant: what the command writes to can refuse smaller ones.

With --no-views the algorithm is the one that was published in 1981: a peer that dies holds up all others for ever, and if it is started again two may get in.

Exit codes of its own: 1 if there was no lock within --wait, or it was lost; 2 as always.`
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
	case ports.IsInUse(err), errors.Is(err, stable.ErrInUse):
		return exit.Refused("%w: is peer %s running already? Each has an --id of its own", err, c.ID)
	case err != nil:
		return exit.Refused("%w", err)
	}
	if len(s.Child) == 0 {
		fmt.Fprintf(s.Stderr, "Peer %s answers the others until Ctrl-C.\n", c.ID)
		p.Leave(ctx) // it wants no lock: who would wait only for that may go
		select {
		case <-ctx.Done():
		case <-p.Life().Done():
		}
		return child.Explain(p.Close())
	}
	if err = c.runAlone(ctx, s, p); err != nil {
		err = &exit.Failure{Code: s.Report(err)} // told now: the others may need us for long
	}
	quiet := tellAway(s, p, "This peer is done, and stays until the others are, too; Ctrl-C ends it now.")
	p.Leave(ctx) // if it is interrupted, that was asked for
	quiet()
	return errors.Join(err, child.Explain(p.Close()))
}

// config reads the command line.
func (c *Command) config() (config peer.Config, err error) {
	if c.Wait != nil {
		if err := session.Above0("--wait", *c.Wait); err != nil {
			return config, err
		}
	}
	config = peer.Config{
		ID: c.ID, Peers: c.Peers, Classic: !c.Views, TTL: c.TTL, Dir: c.Dir, Insecure: c.Insecure,
	}
	if c.Dir == "" {
		config.Dir = "weensydb-peer-" + c.ID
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

// runAlone runs the command with the lock.
func (c *Command) runAlone(ctx context.Context, s *session.Session, p *peer.Peer) error {
	if c.Wait != nil {
		waiting, cancel := context.WithTimeoutCause(ctx, *c.Wait, fmt.Errorf("it was not free within %v", *c.Wait))
		defer cancel()
		ctx = waiting
	}
	quiet := tellAway(s, p, "Waiting for the lock.")
	grant, err := p.Mutex(c.Name).Lock(ctx)
	quiet()
	if err != nil {
		return child.Explain(err)
	}
	return child.RunLocked(ctx, s, grant)
}

// tellAway says, unless it is stopped within a second, what is awaited, and which peers do not
// answer, whenever that is another than before.
func tellAway(s *session.Session, p *peer.Peer, what string) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	told := make(chan struct{})
	go func() {
		defer close(told)
		tick := time.NewTicker(time.Second)
		defer tick.Stop()
		for last := ""; ; {
			select {
			case <-tick.C:
			case <-ctx.Done():
				return
			}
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
		err = fmt.Errorf("%s has more than %d bytes", name, maxSecret)
	}
	secret = bytes.TrimSpace(secret)
	if err == nil && len(secret) == 0 { // no secret at all is something else
		err = fmt.Errorf("%s is empty", name)
	}
	return secret, err
}
