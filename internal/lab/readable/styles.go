package readable

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"weensydb/machine"
)

// A style is the rules for one protocol. Each part is optional.
type style struct {
	// names has the label of a field by "name" or "parent.name". The parent of a top-level field
	// is "state", or the kind of its message.
	names      map[string]string
	values     map[string]format // by the name of a field
	timerNames map[string]string
	notice     func(string) string
	body       func(string) string
	stamped    bool // each message carries the field "clock" of its sender's state, outside its body

	// The rules for idle events use the labels that result from the rules above.
	periodic   []string // timers that poll, retry or send heartbeats
	heartbeats []string // kinds of messages
	volatile   []string // fields of a state that heartbeats and retries alone change
	opaque     bool     // messages that look equal may differ, so none counts as a retry
}

// omit is the label of a field that is not shown.
const omit = ""

// A format returns the text for a value, or "" to keep the value.
type format func(json.RawMessage) string

// as is a format for the values that have type T.
func as[T any](text func(T) string) format {
	return func(value json.RawMessage) string {
		var v T
		if json.Unmarshal(value, &v) != nil {
			return ""
		}
		return text(v)
	}
}

func styleOf(protocol string, nodes []machine.NodeID) style {
	switch protocol {
	case "coordinator", "bully", "token-ring":
		return electionStyle(nodes)
	case "ricart-agrawala":
		s := permissionStyle(nodes)
		s.stamped = true
		return s
	case "membership-views":
		return permissionStyle(nodes)
	case "fences":
		s := permissionStyle(nodes)
		s.notice = nil // the file compares fencing tokens as plain numbers
		return s
	case "two-phase-commit":
		return style{
			names: map[string]string{
				"since": omit, "unsure": "READY replies", "silent": "awaits", "asked": "inquired", "open": "undecided workers",
			},
			body:     replace(`^\[.*\]$`, `{"workers":$0}`),
			periodic: []string{"silence", "retry"},
			volatile: []string{"READY replies"},
		}
	case "raft":
		return style{
			names: map[string]string{"log": "last entry", "terms": "log terms"},
			values: map[string]format{"leader": as(func(id uint64) string {
				if id == 0 {
					return "none"
				}
				return ""
			})},
			timerNames: map[string]string{"table": "state machine"},
			periodic:   []string{"tick", "state machine", "client"}, heartbeats: []string{"HEARTBEAT", "HEARTBEAT_REPLY", "REPORT"},
		}
	case "shards":
		return style{periodic: []string{"wake"}, opaque: true}
	case "rpc":
		return style{
			names:    map[string]string{"id": "call", "last_id": "last call", "sent": "attempts"},
			periodic: []string{"renew"}, heartbeats: []string{"REGISTER"},
		}
	case "two-generals":
		return style{periodic: []string{"timeout"}}
	case "pbft":
		return style{
			names: map[string]string{
				"seq": "sequence", "stable": "stable checkpoint", "behind": "replicas behind", "waiting": "awaits",
				"REQUEST.number": "request", "REPLY.number": "decision", "CHECKPOINT.number": "decisions",
				"FETCH.seq": "has decisions", "FETCH.number": "wants up to", "STATE.number": "after decision",
			},
			periodic: []string{"retransmit", "retransmit/a", "retransmit/b"},
		}
	case "network":
		return style{body: replace(` sum (\w+) mac (\w+)>(\w+)$`, " checksum $1 MAC $2 to $3")}
	}
	return style{names: map[string]string{"lockOrder": "lock order"}}
}

// electionStyle is for the protocols that are built on election.Majority.
func electionStyle(nodes []machine.NodeID) style {
	const perEpoch = 1_000_000_000 // as in package mutex
	token := func(n uint64) string { return fmt.Sprintf("%d of epoch %d", n%perEpoch, n/perEpoch) }
	return style{
		names: map[string]string{
			"sent": omit, "echo": omit, // clock readings, from which a lease is counted
			"life": "incarnation", "fence": "fencing token", "last": "last ticket", "skip": "skips",
		},
		values: map[string]format{
			"fence": as(token),
			"lease": as(func(d time.Duration) string { return d.Round(time.Microsecond).String() }),
			"skip": as(func(ranks []uint64) string {
				var names []string
				for _, rank := range ranks {
					names = append(names, nodeAt(nodes, rank))
				}
				return strings.Join(names, " and ")
			}),
		},
		notice:   fencingToken(token),
		periodic: []string{"heartbeat", "no heartbeat", "no OK"}, heartbeats: []string{"HEARTBEAT", "ACCEPT"},
	}
}

// permissionStyle is for Ricart and Agrawala's algorithm, with or without views. The low 8 bits
// of its fencing tokens and view numbers are the rank of a node.
func permissionStyle(nodes []machine.NodeID) style {
	view := as(func(n uint64) string {
		if n == 0 {
			return ""
		}
		return fmt.Sprintf("%d by %s", n>>8, nodeAt(nodes, n&0xff))
	})
	return style{
		names: map[string]string{
			"sent": omit, "got": omit, "caller": omit, "presence": "sender", "lonely": "in a minority", "joined": "member since view",
			"silent": "unreachable", "fences": "accepted tokens", "refused": "refused writes",
			"REPLY.time": "for the request of time",
		},
		values: map[string]format{
			"number": view, "view": view, "joined": view,
			"request": as(func(r struct{ Node string }) string {
				if r.Node == "" {
					return "none"
				}
				return ""
			}),
		},
		notice:   fencingToken(func(n uint64) string { return fmt.Sprintf("(time %d, %s)", n>>8, nodeAt(nodes, n&0xff)) }),
		body:     replace(`^\d+$`, "fencing token $0"),
		periodic: []string{"beat"}, heartbeats: []string{"BEAT"}, volatile: []string{"clock"},
	}
}

func nodeAt(nodes []machine.NodeID, rank uint64) string {
	if rank >= uint64(len(nodes)) {
		return fmt.Sprint("rank ", rank)
	}
	return "node " + string(nodes[rank])
}

// fencingToken returns a function that spells out the token at the end of a notice.
func fencingToken(spell func(uint64) string) func(string) string {
	return func(notice string) string {
		const label = "fencing token "
		before, number, _ := strings.Cut(notice, label)
		if n, err := strconv.ParseUint(number, 10, 64); err == nil {
			return before + label + spell(n)
		}
		return notice
	}
}

func replace(pattern, template string) func(string) string {
	r := regexp.MustCompile(pattern)
	return func(s string) string { return r.ReplaceAllString(s, template) }
}
