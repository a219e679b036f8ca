// Package health decides whether a server needs an operator's attention.
//
// Local holds the rules for one node, and Backups the rule for the age of backups. The rules for a cluster are
// functions of its Groups, which the peers' reports fill for a Judge, and a survey for Assess. A Monitor applies
// the rules at intervals and logs the changes. The console, the metrics and "stats health" only read its result.
package health

import (
	"fmt"
	"strings"
)

// A Condition is a problem and its remedy. A user with the read right sees it if any name in its Scope is the
// user's, so only Detail and the Scopes may include a key, a name or a path. Nodes exchange it as JSON.
type Condition struct {
	Name     string `json:"name"`
	Severity string `json:"severity"`
	Where    string `json:"where,omitempty"` // such as "shard 1, node 2"; "" for the whole database
	Summary  string `json:"summary"`
	Advice   string `json:"advice"`

	// Detail continues the Summary for the server log, and for users who may see all names.
	Detail string `json:"detail,omitempty"`

	// Scope is only for other nodes. No user sees it.
	Scope Scope `json:"scope,omitempty"`

	// NearlyFull belongs to a critical MailboxFull. It has the mailboxes for whose users that is only a warning.
	NearlyFull Scope `json:"nearly_full,omitempty"`

	// Transient says that it is normal while a node or a shard joins. A Monitor reports it only if it lasts.
	Transient bool `json:"transient,omitempty"`
}

func (c Condition) detailedSummary() string { return strings.TrimSpace(c.Summary + " " + c.Detail) }

// WithoutNames returns a copy of conditions that has no Detail, and that every user sees.
func WithoutNames(conditions []Condition) (general []Condition) {
	for _, c := range conditions {
		c.Detail, c.Scope, c.NearlyFull = "", allNames, allNames
		general = append(general, c)
	}
	return general
}

// Severities of a Condition.
const (
	Warning  = "warning"
	Critical = "critical" // requests fail, or data is exposed
)

// A finding is a list of Conditions under construction.
type finding []Condition

func (f *finding) add(name, severity, summary, advice string) {
	*f = append(*f, Condition{Name: name, Severity: severity, Summary: summary, Advice: advice})
}

// markTransient applies to the condition that was added last.
func (f finding) markTransient(transient bool) { f[len(f)-1].Transient = transient }

// Within returns a copy of conditions that are located in a unit, which is "node" or "shard".
func Within(unit string, id uint64, conditions ...Condition) (located []Condition) {
	for _, c := range conditions {
		if c.Where != "" {
			c.Where = ", " + c.Where
		}
		c.Where = fmt.Sprintf("%s %d%s", unit, id, c.Where)
		located = append(located, c)
	}
	return located
}
