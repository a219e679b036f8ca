package server_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"weensydb/internal/testutil"
)

// A letter is a message of this test: which one it is of its sender.
type letter struct{ sender, number int }

// A post is what senders sent and receivers got, in the order in which each got it.
type post struct {
	senders, each int
	got           [][]letter // by receiver
	came          atomic.Int64
	all           chan struct{} // closed when as many have come as were sent
}

// check returns an error unless every letter has come once, and to each receiver those
// of a sender in order.
func (p *post) check() error {
	came := map[letter]bool{}
	for r, letters := range p.got {
		last := make([]int, p.senders)
		for _, l := range letters {
			if came[l] {
				return fmt.Errorf("%v has come twice, the second time to receiver %d", l, r)
			}
			if l.number <= last[l.sender] {
				return fmt.Errorf("to receiver %d %v has come after number %d", r, l, last[l.sender])
			}
			came[l], last[l.sender] = true, l.number
		}
	}
	if want := p.senders * p.each; len(came) != want {
		return fmt.Errorf("%d letters have come of %d", len(came), want)
	}
	return nil
}

// pipeline is how many requests a client sends before it reads.
const pipeline = 50

// sendAll sends the letters of one sender.
func (p *post) sendAll(c *conn, sender int) error {
	for n := 1; n <= p.each; {
		var out bytes.Buffer
		first := n
		for ; n <= p.each && n < first+pipeline; n++ {
			body := fmt.Sprintf("%d %d", sender, n)
			fmt.Fprintf(&out, "send box%d %d\r\n%s\r\n", sender%boxes, len(body), body)
		}
		if _, err := c.Write(out.Bytes()); err != nil {
			return err
		}
		for range n - first {
			if line, err := readLine(c.in); !strings.HasPrefix(line, "SENT #") {
				return fmt.Errorf("got %q (%w), want SENT", line, err)
			}
		}
	}
	return nil
}

// boxes is how many mailboxes the senders and receivers share.
const boxes = 4

// receiveAll receives until the connection is closed.
func (p *post) receiveAll(c *conn, receiver int) error {
	for {
		c.extend()
		if _, err := io.WriteString(c, strings.Repeat(fmt.Sprintf("recv box%d %d\r\n", receiver%boxes, forLong), pipeline)); errors.Is(err, net.ErrClosed) {
			return nil // the last letter was the last of this pipeline
		} else if err != nil {
			return err
		}
		for range pipeline {
			body, err := c.message()
			if errors.Is(err, net.ErrClosed) {
				return nil
			}
			if err != nil {
				return err
			}
			var l letter
			if _, err := fmt.Sscan(body, &l.sender, &l.number); err != nil {
				return fmt.Errorf("%q: %w", body, err)
			}
			p.got[receiver] = append(p.got[receiver], l)
			if p.came.Add(1) == int64(p.senders*p.each) {
				close(p.all)
			}
		}
	}
}

var errNoMessage = errors.New("no message")

// message reads the reply to a recv.
func (c *conn) message() (body string, err error) {
	line, err := readLine(c.in)
	if err != nil {
		return "", err
	}
	var box string
	var length, number int
	if _, err := fmt.Sscanf(line, "MESSAGE %s %d #%d", &box, &length, &number); err != nil {
		return "", fmt.Errorf("%w: %q", errNoMessage, line)
	}
	body, err = c.take(length + 2)
	return strings.TrimSuffix(body, "\r\n"), err
}

// TestMailboxes: of many senders and receivers, every message goes to one receiver,
// once, and those of a sender come to it in order.
func TestMailboxes(t *testing.T) {
	p := post{senders: 100, each: testutil.Size(50, 1000, 1000), got: make([][]letter, 100), all: make(chan struct{})}
	defer watchdog(0)()
	db := openWith(t, nil)
	received := make(chan error, len(p.got))
	receivers := make([]*conn, len(p.got))
	for r := range receivers {
		receivers[r] = dial(t, db.MemcacheAddr())
		go func() { received <- p.receiveAll(receivers[r], r) }()
	}
	sent := make(chan error, p.senders)
	for s := range p.senders {
		c := dial(t, db.MemcacheAddr())
		go func() { sent <- p.sendAll(c, s) }()
	}
	for range p.senders {
		if err := <-sent; err != nil {
			t.Fatal(err)
		}
	}
	select {
	case <-p.all:
	case err := <-received:
		t.Fatal("a receiver has ended: ", err)
	}
	for _, c := range receivers {
		c.Close()
	}
	for range receivers {
		if err := <-received; err != nil {
			t.Fatal(err)
		}
	}
	if err := p.check(); err != nil {
		t.Error(err)
	}
}

// takeAll takes the letters of one mailbox, and acknowledges each before the next.
func (p *post) takeAll(c *conn, box, letters int) error {
	for range letters {
		fmt.Fprintf(c, "take box%d %d %[2]d\r\n", box, forLong)
		line, err := readLine(c.in)
		var length, number, token int
		if n, _ := fmt.Sscanf(line, "MESSAGE box"+strconv.Itoa(box)+" %d #%d %d", &length, &number, &token); n < 3 {
			return fmt.Errorf("%w: %q (%w)", errNoMessage, line, err)
		}
		var l letter
		if body, err := c.take(length + 2); err != nil {
			return err
		} else if _, err := fmt.Sscan(body, &l.sender, &l.number); err != nil {
			return err
		}
		fmt.Fprintf(c, "ack box%d %d %d\r\n", box, number, token)
		if line, err = readLine(c.in); line != "ACKED" {
			return fmt.Errorf("got %q (%w), want ACKED", line, err)
		}
		p.got[box] = append(p.got[box], l)
	}
	return nil
}

// TestMailboxTake: one receiver that acknowledges each message before it takes the next
// gets all of them once, and those of each sender in order.
func TestMailboxTake(t *testing.T) {
	p := post{senders: 5 * boxes, each: 20, got: make([][]letter, boxes)}
	db := openWith(t, nil)
	ended := make(chan error, p.senders+boxes)
	for box := range boxes {
		c := dial(t, db.MemcacheAddr())
		go func() { ended <- p.takeAll(c, box, p.senders/boxes*p.each) }()
	}
	for s := range p.senders {
		c := dial(t, db.MemcacheAddr())
		go func() { ended <- p.sendAll(c, s) }()
	}
	for range cap(ended) {
		if err := <-ended; err != nil {
			t.Fatal(err)
		}
	}
	if err := p.check(); err != nil {
		t.Error(err)
	}
}

// TestPostCatches spoils what has come in each way in which a server could be wrong.
func TestPostCatches(t *testing.T) {
	for name, spoil := range map[string]func(got [][]letter){
		"twice to one":    func(got [][]letter) { got[0] = append(got[0], got[0][2]) },
		"twice to two":    func(got [][]letter) { got[1] = append(got[1], got[0][2]) },
		"lost":            func(got [][]letter) { got[0] = got[0][:2] },
		"not in order":    func(got [][]letter) { got[0][0], got[0][1] = got[0][1], got[0][0] },
		"nothing spoiled": nil,
	} {
		p := post{senders: 2, each: 2, got: [][]letter{{{0, 1}, {0, 2}, {1, 1}}, {{1, 2}}}}
		if spoil != nil {
			spoil(p.got)
		}
		if err := p.check(); (err == nil) != (spoil == nil) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
