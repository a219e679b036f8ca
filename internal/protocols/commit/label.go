package commit

import "strings"

// String returns the label of the command in a trace.
func (b Begin) String() string {
	names := make([]string, len(b.Workers))
	for i, id := range b.Workers {
		names[i] = string(id)
	}
	return "begin with workers " + strings.Join(names, ", ")
}

// String returns the label of the notice in a trace.
func (d Decided) String() string {
	if d.Blocked > 0 {
		return "decided " + d.State + " after blocking for " + d.Blocked.String()
	}
	return "decided " + d.State
}

// String returns the label of the notice in a trace.
func (b Blocked) String() string {
	if len(b.Locks) == 0 {
		return "blocked"
	}
	return "blocked, holding " + strings.Join(b.Locks, ", ")
}
