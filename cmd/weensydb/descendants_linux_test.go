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
	for _, device := range []string{os.DevNull, "/dev/zero"} { // which is taken for a terminal
		stdin, err := os.Open(device)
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
		s.child = []string{"sh", "-c", `sh -c 'trap "" TERM; sleep 60 & echo started; wait'; :`}
		life, lose := context.WithCancel(t.Context())
		go func() {
			bufio.NewReader(r).ReadString('\n')
			lose()
		}()
		s.runChild(life, stdin)
		w.Close()
		r.SetReadDeadline(time.Now().Add(30 * time.Second))
		if _, err := io.ReadAll(r); err != nil {
			t.Errorf("%s: somebody still has the command's output: %v", device, err)
		}
	}
}
