package peer

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/textio"
	"weensydb/internal/protocols/byzantine"
	"weensydb/internal/protocols/node"
)

// The value of a request is one or more proposals, separated by LF. Each is printed as a decision.

const (
	maxSkipped = 64 << 20 // bytes of an oversized line, after which the input is abandoned
	readAhead  = 256      // lines
)

// A proposer submits the lines of the input, with one request in progress at a time.
type proposer struct {
	log      io.Writer
	waiting  atomic.Pointer[string] // the value in progress
	accepted chan struct{}
	rejected atomic.Bool // some input was not proposed
}

func newProposer(log io.Writer) *proposer {
	return &proposer{log: log, accepted: make(chan struct{}, 1)}
}

// accept never blocks. It ignores requests from before a restart.
func (p *proposer) accept(a byzantine.Accepted) {
	if value := p.waiting.Load(); value != nil && *value == a.Value && p.waiting.CompareAndSwap(value, nil) {
		p.accepted <- struct{}{}
	}
}

func (p *proposer) run(ctx context.Context, input io.Reader, n *node.Node) {
	if _, err := n.State(); err != nil { // waits for the recovery, which repeats old notices
		return
	}
	queue := make(chan string, readAhead)
	go p.read(ctx, input, queue)
	for next := <-queue; next != ""; {
		value := next
		for next = ""; next == "" && len(queue) > 0; { // add the lines that are ready and fit
			if next = <-queue; len(value)+1+len(next) <= byzantine.MaxValue {
				value, next = value+"\n"+next, ""
			}
		}
		p.waiting.Store(&value)
		if n.Do(byzantine.Propose{Value: value}) != nil {
			return
		}
		select {
		case <-p.accepted:
		case <-ctx.Done():
			return
		}
		if next == "" {
			next = <-queue
		}
	}
	for ctx.Err() == nil { // a request from before a restart may still be in progress
		if state, err := n.State(); err != nil {
			return
		} else if !state.(byzantine.Status).Proposing {
			fmt.Fprintln(p.log, "End of input, and no proposal is waiting. This peer keeps voting; press Ctrl-C to exit.")
			return
		}
		chans.Sleep(ctx, 100*time.Millisecond)
	}
}

// read queues the lines that are not empty.
func (p *proposer) read(ctx context.Context, input io.Reader, queue chan<- string) {
	defer close(queue)
	in := textio.NewLineReader(input, byzantine.MaxValue+len("\r\n"))
	for {
		raw, err := in.Next()
		line := strings.TrimSuffix(strings.TrimSuffix(string(raw), "\n"), "\r")
		if errors.As(err, new(textio.LimitError)) || len(line) > byzantine.MaxValue {
			p.reject("line %d is longer than %d bytes, and was not proposed", in.Number, byzantine.MaxValue)
			line, err = "", in.Skip(maxSkipped)
		}
		if err != nil {
			if err != io.EOF {
				p.reject("stopped reading proposals at line %d: %v", in.Number, err)
			}
			return
		}
		if line != "" {
			select {
			case queue <- line:
			case <-ctx.Done():
				return
			}
		}
	}
}

func (p *proposer) reject(format string, args ...any) {
	p.rejected.Store(true)
	fmt.Fprintf(p.log, "weensydb: "+format+"\n", args...)
}

// A printer writes decisions from its own goroutine, so that a slow reader does not delay votes.
type printer struct {
	out  *bufio.Writer
	last *uint64 // the number after which it stops, or nil
	wake chan struct{}

	mu    sync.Mutex
	queue []byzantine.Decided // shares its values with the replica's history
}

func newPrinter(out io.Writer, last *uint64) *printer {
	return &printer{out: bufio.NewWriter(out), last: last, wake: make(chan struct{}, 1)}
}

func (p *printer) add(d byzantine.Decided) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queue = append(p.queue, d)
	chans.Signal(p.wake)
}

// run returns nil after the last decision.
func (p *printer) run(ctx context.Context) error {
	for number := uint64(0); ; {
		select {
		case <-p.wake:
		case <-ctx.Done():
			return ctx.Err()
		}
		p.mu.Lock()
		batch := p.queue
		p.queue = nil
		p.mu.Unlock()
		for _, d := range batch {
			for line := range strings.FieldsFuncSeq(d.Value, func(r rune) bool { return r == '\n' }) {
				number++
				fmt.Fprintf(p.out, "%d %s %s\n", number, d.Client, textio.Line(line))
				if p.last != nil && number == *p.last {
					return p.out.Flush()
				}
			}
			if err := p.out.Flush(); err != nil {
				return err
			}
		}
	}
}
