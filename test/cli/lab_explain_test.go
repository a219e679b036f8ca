package cli

import (
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil/clitest"
)

func TestLabExplain(t *testing.T) {
	for _, c := range []struct {
		query string
		code  int
		want  string
	}{
		{"2PC", exit.CodeOK, "Command: weensydb lab run two-phase-commit/fault-free\nLesson:  4."},
		{"tcp", exit.CodeOK, "/?lesson=tcp\n"},
		{"CSMA/CD", exit.CodeOK, "shared medium"},
		{"Location Transparency", exit.CodeOK, "go run ./examples/fileservice crash"},
		{"Paxos", exit.CodeOK, "consensus algorithm"},
		{"Paxos", exit.CodeOK, "paxos/lost-promise ("},
		{"test&set", exit.CodeOK, "test-and-set\n"},
		{"geta", exit.CodeUsage, "has the glossary"},
		{"paxso", exit.CodeUsage, "did you mean Paxos?"},
		{"raft/elction", exit.CodeUsage, "did you mean raft/election?"},
		{"banana", exit.CodeUsage, "has the glossary"},
		{"banana/split", exit.CodeUsage, "lists the scenarios"},
		{strings.Repeat("\x1b[2J", 1e4), exit.CodeUsage, "has the glossary"},
	} {
		o := clitest.Invoke(t, "", strings.Fields("lab explain "+c.query)...)
		if o.Code != c.code || !strings.Contains(o.Stdout+o.Stderr, c.want) || len(o.Stderr) > 400 || strings.Contains(o.Stderr, "\x1b") {
			t.Errorf("%.40q: %+v, want %q", c.query, o, c.want)
		}
	}
}
