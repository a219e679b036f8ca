package kv

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/wire"
)

// A statsNode identifies the server that has answered.
type statsNode struct {
	Server string `json:"server"`
	ID     int    `json:"node,omitempty"`  // 0 outside a cluster, or if unknown
	Shard  *int   `json:"shard,omitempty"` // nil without shards
	nodes  int    // in its cluster; 0 if unknown
}

// identifyNode asks the server for its place in a cluster. Behind a proxy, the address does not tell.
func identifyNode(conn *remote.Client) (statsNode, error) {
	n := statsNode{Server: conn.Node}
	if !conn.IsWeensyDB() {
		return n, nil
	}
	err := conn.List(conn.Dialect.AppendStats(nil, "node"), wire.ReplyStat, func(r *wire.Reply) (err error) {
		switch name, value, _ := strings.Cut(string(r.Rest), " "); name {
		case "node":
			n.ID, err = strconv.Atoi(value)
		case "shard":
			n.Shard = new(int)
			*n.Shard, err = strconv.Atoi(value)
		case "nodes":
			n.nodes, err = strconv.Atoi(value)
		}
		return err
	})
	return n, err
}

// name is the same for all addresses of a member.
func (n statsNode) name() string {
	switch {
	case n.ID == 0:
		return "the node at " + n.Server
	case n.Shard == nil:
		return fmt.Sprintf("node %d", n.ID)
	}
	return fmt.Sprintf("node %d of shard %d", n.ID, *n.Shard)
}

func (n statsNode) String() string {
	if n.ID == 0 {
		return n.Server
	}
	return n.Server + " (" + n.name() + ")"
}

// coversDatabase reports whether the report is the same on every node of a cluster.
func (c *statsCommand) coversDatabase() bool {
	return slices.Contains([]string{"items", "slabs", "sizes", "cachedump", "health"}, c.group())
}

// noteNode says which node of a cluster has answered. It leaves standard output to the report.
func (c *statsCommand) noteNode(s *session.Session, conn *remote.Client) {
	if c.coversDatabase() {
		return
	}
	n, err := identifyNode(conn)
	if err != nil {
		return // the report is complete without the notice
	}
	mayHavePeers := n.ID != 0 || len(handshake.Split(conn.Addr)) > 1
	if n.nodes == 1 || !mayHavePeers {
		return
	}
	subject := "this covers"
	if c.group() == "" {
		subject = "apart from the figures for items, this covers"
	}
	s.Report(fmt.Errorf("%s only %v; for the whole cluster, use --each with all nodes in --server", subject, n))
}

// A nodeReport is the answer of one address to "stats --each".
type nodeReport struct {
	statsNode
	Output json.RawMessage `json:"stats,omitempty"` // lines of text without --json
	Error  string          `json:"error,omitempty"`
}

func (r nodeReport) String() string {
	heading := "# " + textio.Line(r.statsNode.String())
	if r.Error != "" {
		return heading + " failed"
	}
	return strings.TrimSuffix(heading+"\n"+string(r.Output), "\n")
}

// runOnEach asks all addresses at once, so that silent nodes cost one timeout together.
func (c *statsCommand) runOnEach(s *session.Session) error {
	addrs, security, err := s.Addresses(c.Target)
	if err != nil {
		return err
	}
	reports, failures := make([]nodeReport, len(addrs)), make([]error, len(addrs))
	var asking sync.WaitGroup
	for i, addr := range addrs {
		asking.Go(func() {
			report, err := c.askNode(security, addr)
			if err != nil {
				report.Server, report.Error = addr, err.Error()
				failures[i] = exit.Naming(addr, err)
			}
			reports[i] = report
		})
	}
	asking.Wait()
	out := c.Array(s.Stdout)
	for _, report := range reports {
		err = cmp.Or(err, out.Add(report))
	}
	err = out.End(err)
	if !c.coversDatabase() {
		s.Report(missingNodes(reports))
	}
	return cmp.Or(err, errors.Join(failures...))
}

func (c *statsCommand) askNode(security remote.Security, addr string) (report nodeReport, err error) {
	conn, err := security.Dial(addr, c.Timeout)
	if err != nil {
		return report, err
	}
	defer conn.Close()
	if err := conn.Require(wire.Memcache, "stats"); err != nil {
		return report, err
	}
	if report.statsNode, err = identifyNode(conn); err != nil {
		return report, err
	}
	var output bytes.Buffer
	if err := c.print(conn, &output); err != nil {
		return report, err
	}
	report.Output = output.Bytes()
	return report, nil
}

// missingNodes returns a notice if the cluster has more nodes than have answered, and otherwise nil.
func missingNodes(reports []nodeReport) error {
	answered, failed, nodes := map[string]bool{}, 0, 0
	for _, r := range reports {
		nodes = max(nodes, r.nodes)
		if r.Error == "" {
			answered[r.name()] = true
		} else {
			failed++
		}
	}
	switch {
	case len(answered) >= nodes, len(answered) == 0:
		return nil
	case len(answered)+failed >= nodes:
		return fmt.Errorf("this covers only %d of the cluster's %d nodes", len(answered), nodes)
	}
	return fmt.Errorf("this covers only %d of the cluster's %d nodes: list them all in --server", len(answered), nodes)
}
