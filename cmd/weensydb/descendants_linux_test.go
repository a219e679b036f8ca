package main

import (
	"bufio"
	"context"
	"io"
	"os"
	"testing"
	"time"
)

// TestGrandchildren: what a command has started ends with it, at a terminal too, and even if it does
// not care to. It would go on beside the next holder of the lock.
func TestGrandchildren(t *testing.T) {
	const (
		terminal = "/dev/zero" // is taken for one
		deaf     = `sh -c 'trap "" TERM; sleep 60 & echo started; wait'; :`
		late     = `trap 'sleep 60' TERM; sleep 60 & echo started; wait; :`
	)
	for _, c := range []struct{ device, script string }{{os.DevNull, deaf}, {terminal, deaf}, {terminal, late}} {
		if c.script == late && testing.Short() {
			continue // it takes killAfter
		}
		stdin, err := os.Open(c.device)
		if err != nil {
			t.Fatal(err)
		}
		defer stdin.Close()
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		s := newSession(stdin, w, w)
		s.child = []string{"sh", "-c", c.script}
		life, lose := context.WithCancel(t.Context())
		go func() {
			bufio.NewReader(r).ReadString('\n')
			lose()
		}()
		s.runChild(life, stdin)
		w.Close()
		r.SetReadDeadline(time.Now().Add(30 * time.Second))
		if _, err := io.ReadAll(r); err != nil {
			t.Errorf("%s: somebody still has the command's output: %v", c, err)
		}
	}
}
