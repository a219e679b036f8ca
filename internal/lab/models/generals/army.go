package generals

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"weensydb/machine"
)

// Commander is the general who gives the order. The others are lieutenants.
const Commander machine.NodeID = "c"

// Army is the configuration that all Byzantine generals know.
type Army struct {
	Lieutenants []machine.NodeID
	M           int // traitors to tolerate; the protocols take M+1 rounds
}

// Give is the command that starts round 1 at the commander.
type Give struct{ Order Order }

// String is the label in a trace.
func (g Give) String() string { return "give the order " + string(g.Order) }

// EndRound is the command that ends a round at a lieutenant. Messages of that round that have not
// arrived count as absent.
type EndRound struct{ Round int }

// String is the label in a trace.
func (e EndRound) String() string { return "end of round " + strconv.Itoa(e.Round) }

// A path lists the generals through whom an order has passed. "c:1:2" means that 2 says that 1 says
// that the commander gave it. A path of r generals belongs to round r.
type path string

const direct = path(Commander)

func (p path) then(id machine.NodeID) path { return p + ":" + path(id) }
func (p path) round() int                  { return strings.Count(string(p), ":") + 1 }
func (p path) generals() []string          { return strings.Split(string(p), ":") }

func (p path) has(id machine.NodeID) bool {
	for general := range strings.SplitSeq(string(p), ":") {
		if general == string(id) {
			return true
		}
	}
	return false
}

// A report is the content of a message.
type report struct {
	Order      Order    `json:"-"` // the kind of the message
	Path       path     `json:"path"`
	Signatures [][]byte `json:"signatures,omitempty"` // one for each general of the path
}

func (r report) message(to machine.NodeID) machine.Msg {
	body, _ := json.Marshal(r) // strings and bytes cannot fail
	return machine.Msg{To: to, Kind: string(r.Order), Body: body}
}

func decode(m *machine.Msg) (r report, ok bool) {
	r.Order = Order(m.Kind)
	ok = (r.Order == Attack || r.Order == Retreat) && json.Unmarshal(m.Body, &r) == nil
	return r, ok
}

// Describe returns what a trace shows of a message: its path, and the number of its signatures.
func Describe(body []byte) string {
	var r report
	if json.Unmarshal(body, &r) != nil {
		return string(body)
	}
	text, _ := json.Marshal(struct { // strings and numbers cannot fail
		Path       path `json:"path"`
		Signatures int  `json:"signatures,omitempty"`
	}{r.Path, len(r.Signatures)})
	return string(text)
}

// broadcast sends a report to every lieutenant who is not on its path.
func (a Army) broadcast(out *machine.Effects, r report) {
	m := r.message("")
	for _, m.To = range a.Lieutenants {
		if !r.Path.has(m.To) {
			out.Send = append(out.Send, m)
		}
	}
}

// receive returns the report in a message, if it is well-formed and its round has not ended.
func (a Army) receive(out *machine.Effects, m *machine.Msg, ended int) (report, bool) {
	r, ok := decode(m)
	if !ok || !a.valid(r.Path, m) {
		return r, false
	}
	if r.Path.round() <= ended {
		out.Notify = append(out.Notify, "ignores "+m.Kind+" from "+string(m.From)+": round "+strconv.Itoa(r.Path.round())+" has ended")
		return r, false
	}
	return r, true
}

// valid reports whether a path leads from the commander through distinct lieutenants to the sender.
func (a Army) valid(p path, m *machine.Msg) bool {
	generals := p.generals()
	for i, general := range generals[1:] {
		if !slices.Contains(a.Lieutenants, machine.NodeID(general)) || slices.Contains(generals[:i+1], general) {
			return false
		}
	}
	return generals[0] == string(Commander) && generals[len(generals)-1] == string(m.From) && len(generals) <= a.M+1 && !p.has(m.To)
}
