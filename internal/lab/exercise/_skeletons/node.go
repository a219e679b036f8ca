// This file connects solution.go to the checker. You need not change it.
package main

import (
	"encoding/json"
	"io"
	"log"
	"os"
	"reflect"
	"runtime"
)

// A Node is one node while it handles one event. Only its State is kept for the next.
type Node struct {
	State
	ID     int
	Nodes  []int // 1, 2 and so on
	Others []int // Nodes without ID
	Random int   // from 0 to 9, if the exercise provides it

	effects jsonReply
}

// Persist appends a record to the log, which survives a crash.
func (n *Node) Persist(r Record) { n.effects.Persist = append(n.effects.Persist, toJSON(r)) }

// Send sends a message.
func (n *Node) Send(to int, name string, body Body) {
	n.effects.Send = append(n.effects.Send, jsonEffect{Name: name, To: to, Body: toJSON(body)})
}

// SetTimer calls Timeout once, after ms milliseconds. It replaces a timer of the same name.
func (n *Node) SetTimer(name string, ms int) {
	n.effects.Timers = append(n.effects.Timers, jsonEffect{Name: name, MS: ms})
}

// CancelTimer cancels a timer if it is set.
func (n *Node) CancelTimer(name string) { n.SetTimer(name, -1) }

// Notify gives the node's program a notice. Pass 0 if it has no value.
func (n *Node) Notify(name string, value int) {
	n.effects.Notify = append(n.effects.Notify, jsonEffect{Name: name, Value: value})
}

type jsonEvent struct {
	ID, Node, From, Value, Random int
	Nodes                         []int
	Type, Name                    string
	State                         State
	Body                          Body
	Log                           []Record
}

type jsonReply struct {
	ID      int               `json:"id"`
	State   State             `json:"state"`
	Persist []json.RawMessage `json:"persist,omitempty"`
	Send    []jsonEffect      `json:"send,omitempty"`
	Timers  []jsonEffect      `json:"timers,omitempty"`
	Notify  []jsonEffect      `json:"notify,omitempty"`
}

type jsonEffect struct {
	Name  string          `json:"name"`
	To    int             `json:"to,omitempty"`
	Body  json.RawMessage `json:"body,omitempty"`
	MS    int             `json:"ms,omitempty"`
	Value int             `json:"value,omitempty"`
}

// The grader locates an endless loop with a signal, which the main thread receives.
func init() { runtime.LockOSThread() }

func main() {
	in, out := json.NewDecoder(os.Stdin), os.Stdout
	os.Stdout = os.Stderr // so that fmt.Println does not disturb the replies
	log.SetFlags(0)
	checkFields(reflect.TypeFor[jsonEvent](), map[reflect.Type]bool{})
	for {
		var e jsonEvent
		if err := in.Decode(&e); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		out.Write(append(toJSON(e.handle()), '\n'))
	}
}

func (e jsonEvent) handle() jsonReply {
	n := &Node{State: e.State, ID: e.Node, Nodes: e.Nodes, Random: e.Random}
	for _, id := range n.Nodes {
		if id != n.ID {
			n.Others = append(n.Others, id)
		}
	}
	switch e.Type {
	case "start":
		n.Start(e.Log)
	case "command":
		n.Command(e.Name, e.Value)
	case "message":
		n.Receive(e.From, e.Name, e.Body)
	case "timer":
		n.Timeout(e.Name)
	}
	n.effects.ID, n.effects.State = e.ID, n.State
	return n.effects
}

func toJSON[T any](value T) []byte {
	text, err := json.Marshal(value)
	if err != nil {
		log.Fatal(err)
	}
	return text
}

// checkFields rejects lower-case fields, which JSON would silently drop.
func checkFields(t reflect.Type, seen map[reflect.Type]bool) {
	if seen[t] {
		return
	}
	switch seen[t] = true; t.Kind() {
	case reflect.Array, reflect.Slice, reflect.Map, reflect.Pointer:
		checkFields(t.Elem(), seen)
	case reflect.Struct:
		for i := range t.NumField() {
			field := t.Field(i)
			if !field.IsExported() && !field.Anonymous {
				log.Fatalf("the field %s of %s must start with a capital letter, or it is lost between events", field.Name, t.Name())
			}
			checkFields(field.Type, seen)
		}
	}
}
