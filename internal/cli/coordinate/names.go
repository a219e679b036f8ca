package coordinate

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/cli/child"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/listing"
	"weensydb/internal/cli/session"
	"weensydb/internal/clients/registry"
	"weensydb/naming"
)

// RegisterCommand runs a command while its address is registered.
type RegisterCommand struct {
	session.Target
	Name string        `arg:"" name:"NAME" help:"The service: letters, digits, dots, hyphens and underscores."`
	Addr string        `arg:"" name:"ADDR" help:"Where clients reach the command: host:port or unix:/path."`
	Load uint32        `placeholder:"N" help:"The load to report. Clients prefer the lowest. Default: 0."`
	TTL  time.Duration `placeholder:"D" default:"10s" help:"Lease: how long the address stays registered if this process dies."`
}

// Help returns the detailed help text.
func (*RegisterCommand) Help() string {
	return `Registers ADDR under NAME, runs the command after '--', relays signals to it, and exits with its status. The address is removed when the command's whole process group has exited.

  weensydb register web 10.0.0.7:8000 -- python3 -m http.server 8000

If the server becomes unavailable, the command keeps running, and the address is registered again when the server returns.`
}

// Run executes the command.
func (c *RegisterCommand) Run(s *session.Session) error {
	if err := cmp.Or(child.Need(s, "register NAME ADDR"), session.Above0("--ttl", c.TTL)); err != nil {
		return err
	}
	endpoint := naming.Endpoint{Addr: c.Addr, Load: c.Load, TTL: c.TTL}
	if err := registry.Check(c.Name, registry.Endpoint(endpoint)); err != nil {
		return exit.Misused("%w", err)
	}
	db, err := s.OpenClient(&c.Target, "register")
	if err != nil {
		return err
	}
	defer db.Close()
	ctx, stop := child.Supervise(s)
	defer stop()
	r, err := naming.Register(ctx, db, c.Name, endpoint)
	if err != nil {
		return child.Explain(err)
	}

	running, exited := context.WithCancel(context.Background())
	var reporting sync.WaitGroup
	reporting.Go(func() { c.reportRenewals(running, s, r) })
	err = child.Run(running, s, s.Stdin)
	exited()
	reporting.Wait()

	ending, cancel := context.WithTimeout(context.Background(), min(c.Timeout, max(c.TTL, time.Second)))
	defer cancel()
	if err := r.Deregister(ending); err != nil {
		s.Report(fmt.Errorf("%s stays registered until its lease ends: %w", c.Addr, err))
	}
	return err
}

// reportRenewals prints a line when renewals begin to fail, and when they succeed again.
func (c *RegisterCommand) reportRenewals(ctx context.Context, s *session.Session, r *naming.Registration) {
	for failing := false; chans.Sleep(ctx, min(c.TTL/3, time.Second)); {
		err := r.Err()
		switch {
		case err != nil && !failing:
			s.Report(fmt.Errorf("cannot renew the registration of %s; retrying: %w", c.Addr, err))
		case err == nil && failing:
			s.Report(fmt.Errorf("%s is registered again", c.Addr))
		}
		failing = err != nil
	}
}

// ResolveCommand prints the endpoints of a service.
type ResolveCommand struct {
	session.Target
	listing.Format
	Name  string `arg:"" name:"NAME" help:"The service."`
	Watch bool   `env:"-" help:"Keep running, and print every change."`
}

// Help returns the detailed help text.
func (*ResolveCommand) Help() string {
	return `Prints one line per endpoint, least loaded first: the address, the load and the remaining lease. The exit code is 1 if there is none.

With --watch, prints 'added ADDR LOAD', 'changed ADDR LOAD' and 'removed ADDR', starting with the current endpoints, and waits while the server is unavailable. With --json too, each line is the array of all endpoints.`
}

// Run executes the command.
func (c *ResolveCommand) Run(s *session.Session) error {
	if err := registry.CheckName(c.Name); err != nil {
		return exit.Misused("%w", err)
	}
	db, err := s.OpenClient(&c.Target, "resolve")
	if err != nil {
		return err
	}
	defer db.Close()
	if c.Watch {
		return c.watch(db, s.Stdout)
	}
	endpoints, err := naming.Resolve(context.Background(), db, c.Name)
	if err != nil {
		return child.Explain(err)
	}
	out := c.Array(s.Stdout)
	for _, e := range entries(endpoints) {
		err = cmp.Or(err, out.Add(e))
	}
	if err := out.End(err); err != nil || len(endpoints) > 0 {
		return err
	}
	return exit.Refused("%s: %w", c.Name, naming.ErrNoEndpoints)
}

func (c *ResolveCommand) watch(db naming.DB, out io.Writer) error {
	var before []naming.Endpoint
	for endpoints, err := range naming.Watch(context.Background(), db, c.Name) {
		if err != nil {
			return child.Explain(err)
		}
		if c.JSON {
			err = json.NewEncoder(out).Encode(entries(endpoints))
		} else {
			_, err = io.WriteString(out, difference(before, endpoints))
		}
		if err != nil {
			return err
		}
		before = endpoints
	}
	return nil
}

// difference returns a line for each endpoint that has changed.
func difference(before, after []naming.Endpoint) string {
	var b strings.Builder
	find := func(in []naming.Endpoint, addr string) int {
		return slices.IndexFunc(in, func(e naming.Endpoint) bool { return e.Addr == addr })
	}
	for _, e := range after {
		if i := find(before, e.Addr); i < 0 {
			fmt.Fprintln(&b, "added", e.Addr, e.Load)
		} else if before[i].Load != e.Load {
			fmt.Fprintln(&b, "changed", e.Addr, e.Load)
		}
	}
	for _, e := range before {
		if find(after, e.Addr) < 0 {
			fmt.Fprintln(&b, "removed", e.Addr)
		}
	}
	return b.String()
}

// An endpointEntry is an endpoint in a listing. A valid address needs no escaping.
type endpointEntry struct {
	Addr  string `json:"address"`
	Load  uint32 `json:"load"`
	TTLMS int64  `json:"ttl_ms"`
}

func entries(endpoints []naming.Endpoint) []endpointEntry {
	all := []endpointEntry{}
	for _, e := range endpoints {
		all = append(all, endpointEntry{e.Addr, e.Load, e.TTL.Milliseconds()})
	}
	return all
}

func (e endpointEntry) String() string {
	return fmt.Sprintf("%s %d %v", e.Addr, e.Load, leaseLeft(e.TTLMS))
}
