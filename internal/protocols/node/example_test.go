package node_test

import (
	"fmt"
	"log"
	"os"
	"path/filepath"

	"weensydb/internal/protocols/node"
	"weensydb/machine"
)

// A greeter greets whom its program names, and tells its program who has greeted it.
type greeter struct{}

func (greeter) Step(e machine.Event) (effects machine.Effects) {
	if whom, ok := e.Cmd.(machine.NodeID); ok {
		effects.Send = []machine.Msg{{To: whom, Kind: "HELLO"}}
	}
	if e.Msg != nil && e.Msg.Kind == "HELLO" {
		effects.Notify = []any{e.Msg.From}
	}
	return effects
}

func (greeter) State() any             { return nil }
func (greeter) Clone() machine.Machine { return greeter{} }

// Two nodes run the same machine, and speak to each other.
func Example() {
	dir, err := os.MkdirTemp("", "nodes")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	nodes := map[machine.NodeID]string{"ada": "unix:" + filepath.Join(dir, "a"), "grace": "unix:" + filepath.Join(dir, "g")}
	greeted := make(chan any, 1)
	ada, err := node.Start(node.Config{ID: "ada", Nodes: nodes}, greeter{})
	if err != nil {
		log.Fatal(err)
	}
	defer ada.Close()
	grace, err := node.Start(node.Config{ID: "grace", Nodes: nodes, Notify: func(by any) { greeted <- by }}, greeter{})
	if err != nil {
		log.Fatal(err)
	}
	defer grace.Close()
	if err := ada.Do(machine.NodeID("grace")); err != nil {
		log.Fatal(err)
	}
	fmt.Println(<-greeted, "says hello")
	// Output: ada says hello
}
