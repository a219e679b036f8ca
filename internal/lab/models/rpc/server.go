package rpc

import (
	"strconv"

	"weensydb/machine"
)

// Server is the server stub with its procedure. Deposits are logged, and so survive a crash.
// The reply cache does not.
type Server struct {
	CacheReplies bool           `json:"-"` // answer a repeated CALL without executing it
	RejectStale  bool           `json:"-"` // reject a CALL for another incarnation
	Names        machine.NodeID `json:"-"` // the name service to register with, if any

	Incarnation int `json:"incarnation"`
	Balance     int `json:"balance"`
	// LastID is the reply cache. A client makes one call at a time, so only its last reply is
	// needed, and with one client that reply is Balance.
	LastID int `json:"last_id"`
}

const startRecord = "start"

func depositRecord(id int) string { return "deposit " + strconv.Itoa(id) }

// Executions returns how often a server with this log has executed a call.
func Executions(log [][]byte, id int) int { return count(log, depositRecord(id)) }

func count(log [][]byte, record string) (n int) {
	for _, r := range log {
		if string(r) == record {
			n++
		}
	}
	return n
}

// Step executes a CALL and sends its RESULT. With a reply cache, a repeated CALL gets the same
// RESULT without a second execution.
func (s *Server) Step(e machine.Event) (out machine.Effects) {
	if e.Recovered != nil {
		starts := count(e.Recovered, startRecord)
		s.Incarnation, s.Balance = starts+1, len(e.Recovered)-starts
		if s.RejectStale {
			out.Persist = [][]byte{[]byte(startRecord)}
		}
	}
	if s.Names != "" && (e.Recovered != nil || e.Timer != "") {
		send(&out, s.Names, "REGISTER", body{Binding: Binding{Incarnation: s.Incarnation}})
		out.Timers = []machine.Timer{{Name: "renew", After: Lease / 2}}
	}
	switch kind, m := receive(e); {
	case kind != "CALL":
	case s.RejectStale && m.Incarnation != s.Incarnation:
		send(&out, e.Msg.From, "STALE", body{ID: m.ID, Binding: Binding{Incarnation: s.Incarnation}})
	case s.CacheReplies && m.ID < s.LastID: // the client no longer waits for it
	case s.CacheReplies && m.ID == s.LastID:
		send(&out, e.Msg.From, "RESULT", body{ID: m.ID, Balance: s.Balance})
		out.Notify = []any{"answers call " + strconv.Itoa(m.ID) + " from the reply cache"}
	default:
		s.Balance++
		s.LastID = m.ID
		out.Persist = [][]byte{[]byte(depositRecord(m.ID))}
		send(&out, e.Msg.From, "RESULT", body{ID: m.ID, Balance: s.Balance})
		out.Notify = []any{"executed call " + strconv.Itoa(m.ID)}
	}
	return out
}

// State implements machine.Machine.
func (s *Server) State() any { return *s }

// Clone implements machine.Machine.
func (s *Server) Clone() machine.Machine { return new(*s) }
