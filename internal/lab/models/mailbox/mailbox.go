// Package mailbox implements message passing between machines that have no common memory.
//
//	client           requests           server            inbox
//	  |-- REQUEST ----->|<---- RECEIVE ---|                 |
//	  |                 |--- REQUEST ---->|                 |
//	  |                 |                 |---- REPLY ----->|
//	  |-- RECEIVE ----------------------------------------->|
//	  |<------------------------------------------- REPLY --|
//
// Each mailbox is a node of its own, so that a trace shows its queue.
package mailbox

import (
	"encoding/json"
	"slices"
	"strconv"

	"weensydb/machine"
)

// The kinds of messages. RECEIVE asks a mailbox for its next message, and the others are its contents.
const (
	kindRequest = "REQUEST"
	kindReply   = "REPLY"
	kindReceive = "RECEIVE"
)

// body is the content of a REQUEST or a REPLY.
type body struct {
	Double  int            `json:"double,omitempty"`
	ReplyTo machine.NodeID `json:"reply to,omitempty"`
	Result  int            `json:"result,omitempty"`
}

func decode(m machine.Msg) (b body) {
	json.Unmarshal(m.Body, &b) // only this package's nodes send messages
	return b
}

// send puts a message into a mailbox. It does not wait for a receiver.
func send(out *machine.Effects, mailbox machine.NodeID, kind string, b body) {
	encoded, _ := json.Marshal(b) // numbers and strings cannot fail
	out.Send = append(out.Send, machine.Msg{To: mailbox, Kind: kind, Body: encoded})
}

// receive asks a mailbox for one message. The caller waits until that arrives.
func receive(out *machine.Effects, mailbox machine.NodeID) {
	out.Send = append(out.Send, machine.Msg{To: mailbox, Kind: kindReceive})
}

// Mailbox is a queue of messages with an address.
type Mailbox struct {
	queue   []machine.Msg    // messages that nobody has received yet
	waiting []machine.NodeID // receivers that found the queue empty
}

// Step queues a message or a receiver. The oldest message goes to the receiver that has
// waited longest, whoever the sender had in mind.
func (m *Mailbox) Step(e machine.Event) (out machine.Effects) {
	switch {
	case e.Msg == nil:
	case e.Msg.Kind == kindReceive:
		m.waiting = append(m.waiting, e.Msg.From)
	default:
		m.queue = append(m.queue, machine.Msg{Kind: e.Msg.Kind, Body: slices.Clone(e.Msg.Body)})
	}
	if len(m.queue) > 0 && len(m.waiting) > 0 {
		message := m.queue[0]
		message.To = m.waiting[0]
		out.Send = append(out.Send, message)
		m.queue, m.waiting = m.queue[1:], m.waiting[1:]
	}
	return out
}

// State implements machine.Machine.
func (m *Mailbox) State() any {
	var state struct {
		Queue   []string         `json:"queue"`
		Waiting []machine.NodeID `json:"waiting"`
	}
	state.Waiting = append(state.Waiting, m.waiting...)
	for _, message := range m.queue {
		label := "result " + strconv.Itoa(decode(message).Result)
		if message.Kind == kindRequest {
			label = "double " + strconv.Itoa(decode(message).Double)
		}
		state.Queue = append(state.Queue, label)
	}
	return state
}

// Clone implements machine.Machine.
func (m *Mailbox) Clone() machine.Machine {
	return &Mailbox{slices.Clone(m.queue), slices.Clone(m.waiting)}
}
