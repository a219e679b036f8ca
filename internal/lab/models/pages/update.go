package pages

import (
	"slices"

	"weensydb/machine"
)

// HomeNode is where the Home runs.
const HomeNode machine.NodeID = "home"

// Home holds the master copy of every page under write-update. It serves the requests for a page
// one at a time.
type Home struct {
	SkipAcks bool // the bug that dsm/update-no-acks shows: it confirms a write before the copies have it
	Pages    table[homePage]
}

type homePage struct {
	Words    Content        `json:"words"`
	Version  int            `json:"version"`
	Copies   nodeSet        `json:"copies,omitempty"`
	Writer   machine.NodeID `json:"writer,omitempty"`   // of the write in progress
	Awaiting nodeSet        `json:"awaiting,omitempty"` // copies that have not acknowledged it
	Queue    []request      `json:"queue,omitempty"`
}

// Step serves the requests for a page one at a time. A write is DONE only when every other copy
// has acknowledged its UPDATE.
func (h *Home) Step(e machine.Event) (out machine.Effects) {
	kind, m := receive(e)
	p := &h.Pages[m.Page]
	switch {
	case kind == "READ" || kind == "WRITE":
		m.For = e.Msg.From
		p.Queue = append(slices.Clip(p.Queue), request{kind, m})
	case kind == "ACK" && m.Version == p.Version:
		p.Awaiting = p.Awaiting.without(e.Msg.From)
	}
	for len(p.Awaiting) == 0 || h.SkipAcks {
		if p.Writer != "" {
			send(&out, p.Writer, "DONE", p.contents(m.Page))
			p.Writer = ""
		}
		if len(p.Queue) == 0 {
			break
		}
		p.serve(&out, p.Queue[0])
		p.Queue = p.Queue[1:]
	}
	return out
}

// serve sends the page to a reader, or applies a write and sends it to every other copy.
func (p *homePage) serve(out *machine.Effects, r request) {
	p.Copies = p.Copies.with(r.For)
	if r.Kind == "READ" {
		send(out, r.For, "PAGE", p.contents(r.Page))
		return
	}
	p.Words[r.Offset] = r.Value
	p.Version++
	p.Writer, p.Awaiting = r.For, p.Copies.without(r.For)
	for _, id := range p.Awaiting {
		send(out, id, "UPDATE", p.contents(r.Page))
	}
}

func (p *homePage) contents(page int) body {
	return body{Page: page, Words: p.Words, Version: p.Version}
}

// State implements machine.Machine.
func (h *Home) State() any { return h.Pages }

// Clone implements machine.Machine.
func (h *Home) Clone() machine.Machine { return new(*h) }

// Cache is a node under write-update. It reads its copies locally, and never loses one.
type Cache struct {
	Pages table[cachedPage]

	pending Access
	awaits  string // the kind of message that completes it
}

type cachedPage struct {
	Valid   bool    `json:"valid"`
	Words   Content `json:"words"`
	Version int     `json:"version"`
}

// Step implements machine.Machine.
func (c *Cache) Step(e machine.Event) (out machine.Effects) {
	if a, ok := e.Cmd.(Access); ok {
		c.begin(&out, a)
	}
	kind, m := receive(e)
	if kind != "PAGE" && kind != "UPDATE" && kind != "DONE" {
		return out
	}
	p := &c.Pages[m.Page]
	if m.Version >= p.Version { // a later UPDATE may have overtaken this message
		*p = cachedPage{true, m.Words, m.Version}
	}
	if kind == "UPDATE" {
		send(&out, HomeNode, "ACK", body{Page: m.Page, Version: m.Version})
	} else if kind == c.awaits && m.Page == c.pending.page() {
		if c.pending.Write {
			out.Notify = append(out.Notify, Ended{c.pending})
		} else {
			finish(&out, c.pending, p.Words)
		}
		c.pending, c.awaits = Access{}, ""
	}
	return out
}

// begin starts an access. Every write goes to the home; a read is local if the copy is valid.
func (c *Cache) begin(out *machine.Effects, a Access) {
	p := c.Pages[a.page()]
	out.Notify = append(out.Notify, Began{a, a.Write || !p.Valid})
	switch {
	case a.Write:
		c.pending, c.awaits = a, "DONE"
		write := body{Page: a.page(), Offset: uint(a.Word % PageWords), Value: a.Value}
		send(out, HomeNode, "WRITE", write)
	case !p.Valid:
		c.pending, c.awaits = a, "PAGE"
		send(out, HomeNode, "READ", body{Page: a.page()})
	default:
		finish(out, a, p.Words)
	}
}

// State implements machine.Machine.
func (c *Cache) State() any { return c.Pages }

// Clone implements machine.Machine.
func (c *Cache) Clone() machine.Machine { return new(*c) }
