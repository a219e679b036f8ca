package byzantine

import (
	"encoding/json"
	"errors"
	"strconv"

	"weensydb/machine"
)

// Propose is the command that submits a value to the group. A member submits its values one at a
// time, in order. Only the one in progress survives a restart.
type Propose struct{ Value string }

// String returns a label for traces.
func (p Propose) String() string { return "propose " + strconv.Quote(p.Value) }

// Decided is a replica's notice of the next decision. A restarted replica repeats all of them.
type Decided struct {
	Number  uint64         // 1, 2, 3 and so on, without gaps
	Client  machine.NodeID // the member that proposed the value
	Request uint64         // that member's number for its request
	Value   string
}

// String returns a label for traces.
func (d Decided) String() string {
	return "decision " + itoa(d.Number) + " is " + strconv.Quote(d.Value)
}

// Accepted is the notice that this member's proposal has become a decision. It may be repeated
// after a restart.
type Accepted struct {
	Number uint64 // of the decision
	Value  string
}

// String returns a label for traces.
func (a Accepted) String() string {
	return strconv.Quote(a.Value) + " is accepted as decision " + itoa(a.Number)
}

// Info is a notice for people, about a view change or a state transfer.
type Info string

// These errors are notices too.
var (
	// ErrTooLong answers a Propose whose value is longer than MaxValue.
	ErrTooLong = errors.New("the value is longer than 4096 bytes")
	// ErrForeignLog reports recovered records that this member did not write. It then ignores all events.
	ErrForeignLog = errors.New("the log belongs to another member, group or protocol")
)

// Describe summarizes the body of a message as JSON, for traces. It verifies nothing.
func Describe(body []byte) string {
	m := decode(body)
	if m == nil {
		return `{"malformed":true}`
	}
	var d struct {
		View      *uint64  `json:"view,omitempty"`
		Seq       uint64   `json:"seq,omitempty"`
		Number    uint64   `json:"number,omitempty"`
		Digest    string   `json:"digest,omitempty"`
		Values    []string `json:"values,omitempty"`
		Stable    uint64   `json:"stable,omitempty"`
		Prepared  []uint64 `json:"prepared,omitempty"`
		Committed uint64   `json:"committed,omitempty"`
	}
	switch m.kind {
	case request:
		d.Values = []string{m.value}
	case prePrepare, prepare, commit, reply, viewChange, newView, status:
		d.View = &m.view
	}
	d.Seq, d.Number, d.Digest = m.seq, m.number, shortDigest(m.digest)
	if m.kind == status {
		d.Stable, d.Number = m.number, 0
	}
	for _, r := range append(m.requests, m.parts...) {
		if r.kind == request {
			d.Values = append(d.Values, r.value)
		}
	}
	for _, c := range m.certificates {
		switch c.kind {
		case checkpoint:
			d.Stable = c.seq
		case prepare:
			d.Prepared = append(d.Prepared, c.seq)
		case commit:
			d.Committed = c.seq
		}
	}
	text, _ := json.Marshal(d) // numbers and strings cannot fail
	return string(text)
}

// DescribeRecord returns the name of a log record in a trace, such as "prepared 3".
func DescribeRecord(record []byte) string {
	m := decode(record)
	if m == nil {
		return "malformed record"
	}
	switch m.kind {
	case identity:
		return "identity"
	case request:
		return "request " + itoa(m.number)
	case prePrepare:
		return "pre-prepared " + itoa(m.seq)
	case viewChange:
		return "changing to view " + itoa(m.view)
	case newView:
		return "view " + itoa(m.view)
	case state:
		return "transferred state"
	case restored:
		return "executed up to " + itoa(m.seq)
	}
	for _, c := range m.certificates {
		switch c.kind {
		case prepare:
			return "prepared " + itoa(c.seq)
		case commit:
			return "committed " + itoa(c.seq)
		case checkpoint:
			return "stable checkpoint " + itoa(c.seq)
		}
	}
	return m.kind.String()
}

// shortDigest returns the first four hexadecimal digits.
func shortDigest(digest string) string {
	if len(digest) < 2 {
		return ""
	}
	return strconv.FormatUint(1<<16|uint64(digest[0])<<8|uint64(digest[1]), 16)[1:]
}

func itoa(n uint64) string { return strconv.FormatUint(n, 10) }
