package finding

import (
	"fmt"
	"slices"

	"weensydb/machine"
)

// A Mention is an argument of Errorf that stands for a node.
type Mention struct {
	id   machine.NodeID
	text string
}

// Node returns the mention that Error prints as a noun and an ID, such as "replica 2".
func Node(noun string, id machine.NodeID) Mention { return Mention{id, noun + " " + string(id)} }

// ID returns the mention that Error prints as the ID alone, such as "ann".
func ID(id machine.NodeID) Mention { return Mention{id, string(id)} }

// String returns the text that Error prints.
func (m Mention) String() string { return m.text }

// A statement is a finding whose two wordings differ only in the names of its nodes.
type statement struct {
	format string
	args   []any
}

// Errorf is fmt.Errorf for a reason that names nodes. Each of them must be a Mention, or part of a Finding.
func Errorf(format string, args ...any) Finding { return statement{format, args} }

func (statement) Kind() string { return "statement" }

func (s statement) Error() string { return fmt.Sprintf(s.format, s.args...) }

func (s statement) Describe(name Namer) string {
	args := slices.Clone(s.args)
	for i, arg := range args {
		switch arg := arg.(type) {
		case Mention:
			args[i] = name(arg.id)
		case Finding:
			args[i] = arg.Describe(name)
		}
	}
	return fmt.Sprintf(s.format, args...)
}
