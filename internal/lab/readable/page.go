package readable

import (
	"slices"
	"strings"

	"weensydb/internal/protocols/commit"
	"weensydb/machine"
	"weensydb/sim"
	"weensydb/trace"
)

// Page is Trace for the web pages. It also gives two-phase commit the vocabulary of its exercise,
// and removes the codes of invariants. The text output of lab run keeps both, because scripts read it.
func Page(protocol string, t trace.Trace) trace.Trace {
	t = Trace(protocol, t)
	t.Script = PageScript(protocol, t.Script)
	t.Expected = WithoutCode(t.Expected)
	for i := range t.Events {
		e := &t.Events[i]
		switch {
		case e.Message != nil: // Trace has copied it
			e.Message.Kind = PageKind(protocol, e.Message.From, e.Message.Kind)
		case e.Kind == trace.Violation || e.Kind == trace.Blocked:
			e.Text = WithoutCode(e.Text)
		case e.Kind == trace.Timer && protocol == twoPhaseCommit && e.Text == "silence":
			e.Text = "timeout"
		}
	}
	return t
}

// WithoutCode removes a code such as "C6 " from the start of an invariant's name or of a verdict's reason.
func WithoutCode(text string) string {
	code, rest, _ := strings.Cut(text, " ")
	number := strings.TrimLeft(code, "ABCDEFGHIJKLMNOPQRSTUVWXYZ")
	hasLetters := number != code
	hasNumber := number != "" && strings.Trim(number, "0123456789") == ""
	if hasLetters && hasNumber && rest != "" {
		return rest
	}
	return text
}

const twoPhaseCommit = "two-phase-commit"

// An alias is the name that the pages give a kind of message.
type alias struct{ wire, page string }

// aliases returns those of a sender's messages. Only a coordinator (c, or its successor m) announces
// the global decision. A worker's COMMIT or ABORT answers an inquiry with the worker's own state.
func aliases(protocol string, sender machine.NodeID) []alias {
	switch {
	case protocol != twoPhaseCommit:
		return nil
	case sender == "c" || sender == "m":
		return []alias{{commit.Prepare, "VOTE-REQ"}, {commit.Commit, "GLOBAL-COMMIT"}, {commit.Abort, "GLOBAL-ABORT"}}
	}
	return []alias{{commit.Yes, "VOTE-COMMIT"}, {commit.No, "VOTE-ABORT"}}
}

// PageKind returns what the pages call a kind of message.
func PageKind(protocol string, sender machine.NodeID, kind string) string {
	for _, a := range aliases(protocol, sender) {
		if a.wire == kind {
			return a.page
		}
	}
	return kind
}

// PageScript returns a script, in the form of sim.Script.String, in the words of the pages.
func PageScript(protocol, script string) string {
	lines := strings.Split(script, "\n")
	for i, line := range lines {
		words := strings.Fields(strings.Replace(line, " after event ", " after step ", 1))
		for j := 2; j < len(words); j++ { // after the verb and its node or link
			sender, _, _ := strings.Cut(words[1], "->")
			words[j] = PageKind(protocol, machine.NodeID(sender), words[j])
		}
		lines[i] = strings.Join(words, " ")
	}
	return strings.Join(lines, "\n")
}

// WireScript returns a script in which messages have the names that the simulator knows. The
// script may name them as the pages do, or as the text output does.
func WireScript(protocol string, script sim.Script) sim.Script {
	script = slices.Clone(script)
	for i, f := range script {
		for _, a := range aliases(protocol, machine.NodeID(f.From)) {
			if f.What == a.page || f.What == "send "+a.page {
				script[i].What = strings.TrimSuffix(f.What, a.page) + a.wire
			}
		}
	}
	return script
}
