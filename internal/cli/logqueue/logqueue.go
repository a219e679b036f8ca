// Package logqueue decouples a process from the reader of its diagnostic log, so
// that a stalled collector, a paused terminal or a full disk cannot block it.
package logqueue

import (
	"bytes"
	"io"
	"log/slog"
	"sync"
	"time"

	"weensydb/internal/base/chans"
)

const (
	maxQueued = 1 << 20 // bytes; further messages are dropped and counted

	// Close waits in steps, so that a pause of the whole process costs only one.
	closeSteps = 20
	closeStep  = 50 * time.Millisecond
)

// A Writer queues messages and writes them from its own goroutine.
type Writer struct {
	out  io.Writer
	done chan struct{}

	mu     sync.Mutex // guards the rest
	ready  sync.Cond
	queue  []message
	size   int
	closed bool
}

type message struct {
	text    []byte
	dropped int // messages after this one that did not fit
}

// New returns a Writer to out. The caller must close it.
func New(out io.Writer) *Writer {
	w := &Writer{out: out, done: make(chan struct{})}
	w.ready.L = &w.mu
	go w.drain()
	return w
}

// Write queues one message. It never blocks or fails.
func (w *Writer) Write(text []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.size >= maxQueued {
		w.queue[len(w.queue)-1].dropped++
	} else {
		w.queue = append(w.queue, message{text: bytes.Clone(text)})
		w.size += len(text)
		w.ready.Signal()
	}
	return len(text), nil
}

// Close waits up to one second for the queued messages to be written.
func (w *Writer) Close() {
	w.mu.Lock()
	w.closed = true
	w.mu.Unlock()
	w.ready.Signal()
	for range closeSteps {
		if chans.ClosedWithin(w.done, closeStep) {
			return
		}
	}
}

func (w *Writer) drain() {
	defer close(w.done)
	lost := 0
	for m, ok := w.next(); ok; m, ok = w.next() {
		lost += m.dropped
		if _, err := w.out.Write(m.text); err != nil {
			lost++
		} else if lost > 0 {
			slog.New(slog.NewTextHandler(w.out, nil)).Warn("log messages were dropped: the log output was not writable", "count", lost)
			lost = 0
		}
	}
}

func (w *Writer) next() (m message, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.queue) == 0 {
		if w.closed {
			return m, false
		}
		w.ready.Wait()
	}
	m, w.queue[0] = w.queue[0], message{}
	w.queue, w.size = w.queue[1:], w.size-len(m.text)
	return m, true
}
