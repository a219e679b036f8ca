package session

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"time"

	"weensydb/client"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/textconn"
	"weensydb/internal/wire"
)

// Target holds the flags that select a server. Commands embed it.
type Target struct {
	Server  string        `placeholder:"ADDR" help:"Address of the server's --memcache or --weensy listener: host:port or unix:/path. For a cluster, a comma-separated list. Default: ${listener}."`
	Timeout time.Duration `placeholder:"D" default:"${timeout}" help:"How long to wait for the server."`
}

// Connect returns a connection to the command's server, in the protocol of its listener.
// If no server is named, all commands use the same one; see find. It checks the keys or names that the command uses.
func (s *Session) Connect(t Target, keys ...string) (c *remote.Client, err error) {
	err = s.locate(t, func(addr string) error {
		c, err = s.open(addr, t.Timeout)
		return err
	})
	if err != nil {
		return c, err
	}
	return c, c.CheckKeys(keys...)
}

// OpenClient is ConnectWeensyDB for a command that uses the Go client, which it must close. It sets t.Server.
func (s *Session) OpenClient(t *Target, command string) (db *client.Client, err error) {
	config := client.Config{Timeout: t.Timeout, Conns: 1}
	err = s.locate(*t, func(addr string) error {
		security := s.security
		if err := security.CheckList(addr); err != nil {
			return err
		}
		config.Addr, config.TLS, config.User, config.Password = addr, security.TLS, security.User, security.Password
		if db, err = client.Open(config); err != nil {
			return security.ExplainDial(addr, t.Timeout, err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if server := db.Coordinator().(remoteDatabase).Server(); !server.IsWeensyDB() {
		db.Close()
		return nil, remote.NeedsWeensyDB(command, config.Addr, server.Version)
	}
	t.Server = config.Addr
	return db, nil
}

// A remoteDatabase is the Coordinator of a Go client.
type remoteDatabase interface{ Server() textconn.Server }

// locate calls open with the address of the command's server.
func (s *Session) locate(t Target, open func(addr string) error) error {
	security, err := s.securityFor(t)
	if err != nil {
		return err
	}
	if security.IsSet() {
		// Credentials go to one address: never to a fallback, nor to one typed at the prompt.
		return open(cmp.Or(t.Server, s.Server, remote.DefaultWeensy))
	}
	if addr := cmp.Or(t.Server, s.Server, s.found); addr != "" {
		return open(addr)
	}
	return s.find(t.Timeout, open)
}

// ConnectMemcache is Connect for a command that uses memcached's protocol.
func (s *Session) ConnectMemcache(t Target, command string) (*remote.Client, error) {
	c, err := s.Connect(t)
	if err != nil {
		return nil, err
	}
	return c, c.Require(wire.Memcache, command)
}

// ConnectWeensyDB is ConnectMemcache for a command that memcached does not support.
func (s *Session) ConnectWeensyDB(t Target, command string) (*remote.Client, error) {
	c, err := s.Connect(t)
	if err != nil {
		return nil, err
	}
	return c, cmp.Or(c.RequireWeensyDB(command), c.Require(wire.Memcache, command))
}

// Addresses returns each address of the command's server, and the settings with which to dial them.
// If no server is named, it returns the address that Connect chooses.
func (s *Session) Addresses(t Target) ([]string, remote.Security, error) {
	security, err := s.securityFor(t)
	if err != nil {
		return nil, security, err
	}
	if list := cmp.Or(t.Server, s.Server); list != "" {
		return handshake.Split(list), security, nil
	}
	c, err := s.Connect(t)
	if err != nil {
		return nil, security, err
	}
	return []string{c.Addr}, security, nil
}

// securityFor checks the flags in t, and returns the TLS and login settings.
func (s *Session) securityFor(t Target) (security remote.Security, err error) {
	if err := Above0("--timeout", t.Timeout); err != nil {
		return security, err
	}
	if s.Queues && t.Server != "" {
		return security, exit.Misused("--server %s: a transaction uses one server; pass --server to txn instead", t.Server)
	}
	security, err = s.Security()
	otherThanPrompt := s.Server != "" && t.Server != "" && t.Server != s.Server
	if err == nil && security.IsSet() && otherThanPrompt {
		err = exit.Misused("--server %s: this prompt's TLS and login settings are for %s; start another prompt", t.Server, s.Server)
	}
	return security, err
}

// find connects to the default address. If nothing listens there, it uses a WeensyDB server on memcached's port,
// with a notice, because that may be a different server.
func (s *Session) find(timeout time.Duration, open func(addr string) error) error {
	addr := remote.DefaultWeensy
	err := open(addr)
	if noListener(err) {
		addr = remote.DefaultMemcache
		switch other, otherErr := s.open(addr, timeout); {
		case otherErr != nil:
			return err
		case !other.IsWeensyDB():
			return fmt.Errorf("%w; %s is memcached, which is used only if --server names it", err, addr)
		}
		s.Report(fmt.Errorf("no WeensyDB server at %s; using %s (set WEENSYDB_SERVER to choose)", remote.DefaultWeensy, addr))
		err = open(addr)
	}
	if err == nil {
		s.found = addr // a prompt stays with this server, even while it is down
	}
	return err
}

// noListener reports whether a connection was refused. A server that is slow or rejects
// the client is still there.
func noListener(err error) bool {
	dial, ok := errors.AsType[*textconn.DialError](err)
	return ok && dial.Stage == textconn.Connect && !os.IsTimeout(dial.Err)
}

// open returns the connection to addr. One that has closed since the last command is
// replaced, unless it had an open transaction: the remaining commands of that transaction
// must not run on their own, so they fail until DropLostTransaction is called.
func (s *Session) open(addr string, timeout time.Duration) (*remote.Client, error) {
	var wait time.Duration // for the server to return
	if c := s.Clients[addr]; c != nil {
		if c.Alive() {
			c.Timeout = timeout
			if err := c.RenewOffer(); err != nil {
				return nil, err
			}
			return c, c.Require(c.Listener, "the prompt")
		}
		c.Close()
		reported := c.Broken
		if c.Broken = true; c.Transaction != nil {
			return nil, s.lostTransaction(addr, c.Transaction, reported)
		}
		delete(s.Clients, addr)
		fmt.Fprintf(s.Stderr, "The connection to %s was lost; connecting again.\n", textio.Line(addr))
		if s.Prompt && !IsTerminal(s.Stdin) && !reported { // a script waits as if the crash had interrupted this command
			wait = timeout
		}
	}
	duringOutage := func(err error) time.Duration {
		if !remote.IsOutage(err) {
			return 0
		}
		return wait
	}
	err := remote.Retry(duringOutage, func() error {
		c, err := s.security.Dial(addr, timeout)
		if err == nil {
			s.Clients[addr] = c
		}
		return err
	})
	return s.Clients[addr], err
}

// lostTransaction returns the error of a command whose transaction has ended with its connection.
// It gives the likely cause, unless an earlier command has reported the loss.
func (s *Session) lostTransaction(addr string, t *remote.Transaction, reported bool) error {
	text := "the connection to " + addr + " was lost, and the transaction with it"
	if !s.Queues { // txn says this itself
		text += ": nothing was changed"
	}
	if !reported {
		text += t.TimeoutAdvice()
	}
	if !s.Queues && IsTerminal(s.Stdin) {
		text += "; type 'abort' to continue"
	}
	return exit.Unreachable("%s", text)
}

// DropLostTransaction forgets transactions whose connection is broken, and reports whether
// there were any.
func (s *Session) DropLostTransaction() (dropped bool) {
	for addr, c := range s.Clients {
		if c.Broken && c.Transaction != nil {
			c.Close()
			delete(s.Clients, addr)
			dropped = true
		}
	}
	return dropped
}

// Transacting returns the connection that item commands use by default if it has a transaction, or nil.
func (s *Session) Transacting() *remote.Client {
	c := s.Clients[cmp.Or(s.Server, s.found)]
	if c == nil || c.Transaction == nil {
		return nil
	}
	return c
}
