// Package paxos implements single-decree Paxos, in which nodes agree on one value.
//
//	proposer                          each acceptor
//	   | ---- PREPARE ballot ------------> |  phase 1: shut out lower ballots,
//	   | <--- PROMISE ballot, accepted --- |  and find what they may have chosen
//	   | ---- ACCEPT ballot, value ------> |  phase 2: choose
//	   | <--- ACCEPTED ballot ------------ |
//
// A value is chosen when a majority has accepted it in one ballot. Any two majorities share an
// acceptor, so every higher ballot finds that value in phase 1, and proposes it again.
//
// Source: L. Lamport, Paxos Made Simple, 2001.
package paxos

import (
	"encoding/json"
	"strconv"
	"strings"

	"weensydb/machine"
)

// Proposal is a value in a ballot. Ballots start at 1; the zero Proposal means none.
type Proposal struct {
	Ballot int    `json:"ballot"`
	Value  string `json:"value"`
}

// String returns a label such as "tea in ballot 1".
func (p Proposal) String() string { return p.Value + " in ballot " + strconv.Itoa(p.Ballot) }

// Message is the body of every message.
type Message struct {
	Ballot   int      `json:"ballot"`
	Value    string   `json:"value,omitzero"`    // ACCEPT
	Accepted Proposal `json:"accepted,omitzero"` // PROMISE: the acceptor's latest
	Promised int      `json:"promised,omitzero"` // REJECT: the higher ballot
}

func send(out *machine.Effects, kind string, m Message, to ...machine.NodeID) {
	body, _ := json.Marshal(m) // plain data cannot fail
	for _, id := range to {
		out.Send = append(out.Send, machine.Msg{To: id, Kind: kind, Body: body})
	}
}

// receive returns an empty kind unless the event is a well-formed message.
func receive(e machine.Event) (kind string, m Message) {
	if e.Msg == nil || json.Unmarshal(e.Msg.Body, &m) != nil || m.Ballot < 1 {
		return "", Message{}
	}
	return e.Msg.Kind, m
}

// persist logs a node's highest ballot and what it has accepted, as in "2 1 tea".
// The record is synced before any message of the step is sent.
func persist(out *machine.Effects, ballot int, accepted Proposal) {
	out.Persist = [][]byte{[]byte(strconv.Itoa(ballot) + " " + strconv.Itoa(accepted.Ballot) + " " + accepted.Value)}
}

// ReadRecord decodes a record of a node's log.
func ReadRecord(record []byte) (ballot int, accepted Proposal) {
	first, rest, _ := strings.Cut(string(record), " ")
	second, value, _ := strings.Cut(rest, " ")
	ballot, _ = strconv.Atoi(first)
	acceptedIn, _ := strconv.Atoi(second)
	return ballot, Proposal{acceptedIn, value}
}
