package kv

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"weensydb/internal/backend/health"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/listing"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/wire"
)

type healthCommand struct {
	session.Target
	listing.Format
}

func (*healthCommand) Help() string {
	return `Prints each problem and what to do about it, or 'healthy'. Any node of a cluster reports on all nodes, and needs no leader for that. The command needs the read right.

Exit codes: 0 all is well; 1 there is a problem, or the server is unreachable; 2 usage error.`
}

// healthPause is the time between requests while the command waits for the server's next check.
const healthPause = 50 * time.Millisecond

func (c *healthCommand) Run(s *session.Session) error {
	stats, err := c.fetch(s)
	if exit.Code(err) == exit.CodeUnreachable {
		return exit.Refused("%w", err)
	} else if err != nil {
		return err
	}
	healthy := stats["conditions"] == "0"
	if healthy && !c.JSON {
		return s.Say("healthy", nil)
	}
	conditions := parseConditions(stats)
	out, listed := c.Array(s.Stdout), len(conditions)
	if !c.JSON {
		conditions = health.Causes(conditions)
	}
	for i := 0; err == nil && i < len(conditions); i++ {
		err = out.Add(condition(conditions[i]))
	}
	switch err = out.End(err); {
	case healthy:
		return err
	case err == nil && stats["conditions"] != strconv.Itoa(listed):
		return exit.Refused("listed %d of %s problems; the console and the server log have all", listed, stats["conditions"])
	}
	return cmp.Or[error](err, &exit.Failure{Code: exit.CodeRefused})
}

func parseConditions(stats map[string]string) (all []health.Condition) {
	field := func(name string) string { return stats[fmt.Sprint(len(all)+1, ":", name)] }
	for field("name") != "" {
		all = append(all, health.Condition{
			Name: field("name"), Severity: field("severity"), Where: field("where"), Summary: field("summary"), Advice: field("advice"),
		})
	}
	return all
}

// fetch returns the result of a check that began after the command did, so that a script sees the
// effects of its previous step.
func (c *healthCommand) fetch(s *session.Session) (map[string]string, error) {
	began := time.Now()
	conn, err := connectToAnyNode(s, c.Target, "health")
	if err != nil {
		return nil, err
	}
	for ; ; time.Sleep(healthPause) {
		stats, waited := map[string]string{}, time.Since(began)
		err := conn.List(conn.Dialect.AppendStats(nil, "health"), wire.ReplyStat, func(r *wire.Reply) error {
			name, value, _ := strings.Cut(string(r.Rest), " ")
			stats[name] = value
			return nil
		})
		switch age, invalid := time.ParseDuration(stats["age_us"] + "us"); {
		case err == nil && invalid != nil:
			return nil, exit.Refused("%s does not report its health", conn.Addr)
		case err != nil || age <= waited:
			return stats, err
		case waited > max(c.Timeout, time.Second):
			return nil, exit.Refused("%s has completed no health check for %v: check its disk and its load", conn.Addr, age.Round(time.Second))
		}
	}
}

// connectToAnyNode prefers the leader among several addresses, as every command does. Since a node reports
// without a leader too, it then tries each address by itself. The list gets half of the timeout,
// and the addresses share the rest. A prompt uses only the list, because it keeps its connections
// and sends its credentials to no other address.
func connectToAnyNode(s *session.Session, t session.Target, command string) (*remote.Client, error) {
	addrs := handshake.Split(t.Server)
	if len(addrs) < 2 || s.Prompt {
		return s.ConnectWeensyDB(t, command)
	}
	half := t.Timeout / 2
	share := half / time.Duration(len(addrs))
	conn, listErr := s.ConnectWeensyDB(session.Target{Server: t.Server, Timeout: half}, command)
	err := listErr
	for i := 0; i < len(addrs) && exit.Code(err) == exit.CodeUnreachable; i++ {
		conn, err = s.ConnectWeensyDB(session.Target{Server: addrs[i], Timeout: share}, command)
	}
	if exit.Code(err) == exit.CodeUnreachable {
		return nil, listErr
	} else if err != nil {
		return nil, err
	}
	conn.Timeout = t.Timeout
	return conn, nil
}

type condition health.Condition

func (c condition) String() string {
	if c.Where != "" {
		c.Severity += ": " + c.Where
	}
	return textio.Line(c.Severity+": "+c.Summary) + "\n  " + textio.Line(c.Advice)
}
