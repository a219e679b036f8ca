// Package pages has two protocols for distributed shared memory. Nodes cache pages, and a program
// reads and writes single words, one access at a time. All words start as 0.
//
// Write-update (update.go) sends every write to the page's home, which updates all copies:
//
//	writer             home              c other copies
//	  |-- WRITE -------->|-- UPDATE ------->|
//	  |<--------- DONE --|<---------- ACK --|
//
// Write-invalidate (invalidate.go) is the improved centralized manager of IVY, by Li and Hudak. The
// page moves to the writer, which removes all other copies:
//
//	writer            manager            owner         c copies
//	  |-- WRITE -------->|-- WRITE -------->|              |
//	  |<-----------------|----------- PAGE -|              |
//	  |-- INVALIDATE ----|------------------|------------->|
//	  |<-----------------|------------------|-------- ACK -|
package pages

import (
	"encoding/json"
	"slices"
	"strconv"

	"weensydb/machine"
)

// The size of the memory.
const (
	Pages     = 2
	PageWords = 2
)

// Content is that of one page.
type Content [PageWords]int

// A table has an entry for each page.
type table[T any] [Pages]T

// MarshalJSON gives each page its own field, so that a trace shows only those that change.
func (t table[T]) MarshalJSON() ([]byte, error) {
	fields := map[string]T{}
	for page, entry := range t {
		fields["page_"+strconv.Itoa(page)] = entry
	}
	return json.Marshal(fields)
}

// Access is the command to read or write a word.
type Access struct {
	ID    int // chosen by the program
	Write bool
	Word  int
	Value int // to write; in Ended, also the value that was read
}

func (a Access) page() int { return a.Word / PageWords }

// String is the label in a trace.
func (a Access) String() string {
	if a.Write {
		return "write " + strconv.Itoa(a.Value) + " to word " + strconv.Itoa(a.Word)
	}
	return "read word " + strconv.Itoa(a.Word)
}

// Began is the notice that an access has started.
type Began struct {
	Access
	Fault bool // it needs other nodes
}

// String is the label in a trace.
func (b Began) String() string {
	if b.Fault {
		return "fault on page " + strconv.Itoa(b.page())
	}
	return "hit on page " + strconv.Itoa(b.page())
}

// Ended is the notice that an access is complete.
type Ended struct{ Access }

// String is the label in a trace.
func (e Ended) String() string {
	if e.Write {
		return "wrote " + strconv.Itoa(e.Value) + " to word " + strconv.Itoa(e.Word)
	}
	return "read " + strconv.Itoa(e.Value) + " from word " + strconv.Itoa(e.Word)
}

// finish reports an access as complete, with the value that its word has in the page.
func finish(out *machine.Effects, a Access, page Content) {
	a.Value = page[a.Word%PageWords]
	out.Notify = append(out.Notify, Ended{a})
}

// body is the content of every message. Each kind uses some of the fields.
type body struct {
	Page    int              `json:"page"`
	Offset  uint             `json:"offset,omitempty"`
	Value   int              `json:"value,omitempty"`
	Words   Content          `json:"words,omitzero"`
	Version int              `json:"version,omitempty"`
	For     machine.NodeID   `json:"for,omitempty"` // the node that has asked
	Copies  []machine.NodeID `json:"copies,omitempty"`
}

func send(out *machine.Effects, to machine.NodeID, kind string, b body) {
	encoded, _ := json.Marshal(b) // numbers and strings cannot fail
	out.Send = append(out.Send, machine.Msg{To: to, Kind: kind, Body: encoded})
}

// receive returns the message of an event. Its kind is empty if there is no valid one.
func receive(e machine.Event) (kind string, b body) {
	if e.Msg == nil || json.Unmarshal(e.Msg.Body, &b) != nil || b.Page < 0 || b.Page >= Pages || b.Offset >= PageWords {
		return "", body{}
	}
	return e.Msg.Kind, b
}

// A request waits until the page is free.
type request struct {
	Kind string `json:"kind"`
	body
}

// nodeSet is sorted. Its methods return a new set, so clones of a node may share one.
type nodeSet []machine.NodeID

func (s nodeSet) with(id machine.NodeID) nodeSet {
	set := append(s.without(id), id)
	slices.Sort(set)
	return set
}

func (s nodeSet) without(id machine.NodeID) nodeSet {
	return slices.DeleteFunc(slices.Clone(s), func(other machine.NodeID) bool { return other == id })
}
