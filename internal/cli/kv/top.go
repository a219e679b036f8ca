package kv

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"weensydb/internal/backend/activity"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/listing"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/wire"
)

// A shorter sample can lack round trips, and a longer one can outlast the nodes' counts of hot keys.
const minSample, maxSample = time.Second, 25 * time.Second

type topCommand struct {
	session.Target
	listing.Format
	Duration time.Duration `placeholder:"D" default:"5s" env:"-" help:"Length of the sample, from 1s to 25s."`
}

func (*topCommand) Help() string {
	return `Samples all nodes of all shards, through any one of them, and prints three tables. The command needs the admin right, but no leader.

Users: their requests, the bytes that they send (IN) and receive (OUT), and their open connections. A server without users has no such table.

Hot keys: estimated from 1% of the requests, so rates below a few hundred per second are rough. Each node reports only its 20 hottest keys of the last minute.

Nodes: the requests of the node's own clients, its CPU time (100% is one core), the average fsync, and the average network round trip to each other node of its shard, by ID. '-' means that none was completed.

A node that does not answer, or restarts during the sample, is left out of the sums. The command then names it, and the exit code is 1.`
}

func (c *topCommand) Run(s *session.Session) error {
	if c.Duration < minSample || c.Duration > maxSample {
		return exit.Misused("--duration must be between %v and %v", minSample, maxSample)
	}
	conn, err := connectToAnyNode(s, c.Target, "top")
	if err != nil {
		return err
	}
	before, err := fetchSurvey(conn)
	if err != nil {
		return err
	}
	time.Sleep(c.Duration)
	if !conn.Alive() { // the node has stopped, or has closed the idle connection
		if conn, err = connectToAnyNode(s, c.Target, "top"); err != nil {
			return err
		}
	}
	after, err := fetchSurvey(conn)
	if err != nil {
		return err
	}
	load := activity.Compare(before, after)
	if load.Nodes[0].Address == "" { // a single server
		load.Nodes[0].Address = conn.Node
	}
	printLoad := printLoadTables
	if c.JSON {
		printLoad = printLoadJSON
	}
	if err := printLoad(s.Stdout, load); err != nil {
		return err
	}
	return reportOmissions(s, load)
}

// fetchSurvey returns a survey of at least one node.
func fetchSurvey(conn *remote.Client) (activity.Survey, error) {
	var decoder activity.Decoder
	err := conn.List(conn.Dialect.AppendStats(nil, "activity"), wire.ReplyStat, func(r *wire.Reply) error {
		name, value, _ := strings.Cut(string(r.Rest), " ")
		if err := decoder.Add(activity.Row{Name: name, Value: value}); err != nil {
			return fmt.Errorf("the report of %s is invalid: %w", conn.Node, err)
		}
		return nil
	})
	if err == nil && len(decoder.Survey) == 0 {
		return nil, fmt.Errorf("the report of %s is empty", conn.Node)
	}
	return decoder.Survey, err
}

// reportOmissions says what the figures do not cover. A missing node is an error.
func reportOmissions(s *session.Session, load activity.Load) error {
	if load.MoreUsers {
		s.Report(errors.New("some users are left out, because a node has too many to report"))
	}
	if load.MoreKeys {
		s.Report(errors.New("a hot key may be missing, because each node reports only the hottest of the last minute"))
	}
	if load.HidesKeys {
		s.Report(errors.New("hot keys are left out where listing keys is disabled"))
	}
	covered := len(load.Nodes)
	for _, n := range load.Nodes {
		if n.Figures == nil {
			s.Report(errors.New(textio.Line(n.Address + " is left out: " + n.Error)))
			covered--
		}
	}
	if covered < len(load.Nodes) {
		return exit.Refused("this covers only %d of %s", covered, textio.Plural(int64(len(load.Nodes)), "node", "nodes"))
	}
	return nil
}
