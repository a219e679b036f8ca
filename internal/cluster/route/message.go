package route

import (
	"math"
	"time"

	"weensydb/internal/backend"
)

// A message is a kind and a number, as in backend.Codec, and then what the comment of the kind says.
type kind uint8

// The kinds of messages from a Sender.
const (
	helloKind  kind = iota + 1 // a Hello
	echoKind                   // an ack; the number is that of a heartbeat
	windowKind                 // a head, and the requests
	callKind                   // a call
	cancelKind                 // it ends the wait of a window
)

// The kinds of messages from a Leader. An answer or a refusal can be a note in the log too.
const (
	welcomeKind   kind = iota + 16 // a Welcome
	heartbeatKind                  // Welcome.Commit, if any; the number is the Leader's clock
	answerKind                     // the results of a window or a call
	refusalKind                    // nothing; the window has had no effect, and may be sent again
	invalidKind                    // nothing; the first request exceeds a limit of the codec
	goodbyeKind                    // nothing; no unanswered window has had an effect
	markKind                       // only a note; the number is the high-water mark
	endKind                        // only a note; the channel executes nothing more
	catalogKind                    // a piece of a catalog; the number says how many bytes are left
	heldKind                       // nothing; this placed window waits for a held key
	executedKind                   // nothing; the node has executed its own placed window
	untimedKind                    // nothing; this timed window waits for another client or shard
)

func appendMessage(dst []byte, k kind, number uint64) []byte {
	c := backend.Codec{Data: dst}
	backend.Number(&c, &k)
	backend.Number(&c, &number)
	return c.Data
}

func parseMessage(message []byte) (k kind, number uint64, rest backend.Codec) {
	rest = backend.Decoder(message)
	backend.Number(&rest, &k)
	if backend.Number(&rest, &number); rest.Bad {
		k = 0
	}
	return k, number, rest
}

// An ID names a channel within a cluster.
type ID struct {
	Term     uint64 // of Raft
	Sequence uint64
}

func (id *ID) code(c *backend.Codec) {
	backend.Number(c, &id.Term)
	backend.Number(c, &id.Sequence)
}

// A Hello asks for a channel.
type Hello struct {
	Node            uint64
	Lost            []ID // channels that the Sender has yet to settle; the Leader ends them
	Users, ClientCA bool // the node checks its clients in these ways

	Foreign bool // it belongs to another group; set by the accepting side
}

// maxLost bounds Hello.Lost.
const maxLost = 64

func (h *Hello) code(c *backend.Codec) {
	backend.Number(c, &h.Node)
	backend.List(c, &h.Lost, maxLost, func(id *ID) { id.code(c) })
	c.Flags(&h.Users, &h.ClientCA)
}

// A Welcome answers a Hello.
type Welcome struct {
	ID      ID
	Lease   time.Duration // 0 within one process, where the channel ends only with the term
	Refusal string        // if set, there is no channel
	Commit  uint64        // the Leader's commit index, only for a foreign node
	Clock   time.Duration // of the Leader, as in a heartbeat
}

func (w *Welcome) code(c *backend.Codec) {
	w.ID.code(c)
	backend.Number(c, &w.Lease)
	c.String(&w.Refusal)
	backend.Number(c, &w.Commit)
	chains, follows := true, true // without these flags, release 0.7.0 sends neither head.after nor head.follows
	c.Flags(&chains, &follows)
	backend.Number(c, &w.Clock)
}

func (w *Welcome) message() []byte {
	c := backend.Codec{Data: appendMessage(nil, welcomeKind, 0)}
	w.code(&c)
	return c.Data
}

// ParseWelcome returns the content of the first message of a channel.
func ParseWelcome(message []byte) (w Welcome, ok bool) {
	k, _, c := parseMessage(message)
	w.code(&c)
	return w, k == welcomeKind && !c.Bad && w.Lease >= 0
}

// A head precedes the requests of a window.
type head struct {
	waited    int64 // ms since it was first submitted, if it is sent again
	allowance int
	prefixes  []string // of the user's Grant
	after     uint64   // the number of the window that it is chained to, or 0

	effects, brief, impatient bool
	witnessed                 bool // see SenderConfig.Term

	follows     []uint64      // see order.go
	placed      bool          // it has an order.Place
	coordinated bool          // see order.Part
	timed       bool          // it is the probe of an overload.Door
	deadline    time.Duration // see deadline.go; by the Leader's clock, or 0
}

func (h *head) code(c *backend.Codec) {
	backend.Number(c, &h.waited)
	backend.Number(c, &h.allowance)
	chained, follows, limited := h.after != 0, len(h.follows) > 0, h.deadline != 0
	c.Flags(&h.effects, &h.brief, &h.impatient, &h.witnessed, &chained, &follows, &h.placed, &h.coordinated, &h.timed, &limited)
	if limited {
		backend.Number(c, &h.deadline)
	}
	if chained {
		backend.Number(c, &h.after)
	}
	if follows {
		backend.List(c, &h.follows, math.MaxInt, func(number *uint64) { backend.Number(c, number) })
	}
	backend.List(c, &h.prefixes, math.MaxInt, c.String)
}

// A Link carries the messages of one end of a channel. Its methods do not block, and do not call
// that end. A message of at most frameSize bytes arrives after all earlier ones of that size.
type Link interface {
	// Send sends the concatenation of head and body. It keeps body only if that exceeds frameSize.
	Send(head, body []byte)

	// Urgent sends a short message ahead of those that are queued.
	Urgent(message []byte)

	// Backlog returns how many bytes are queued.
	Backlog() int

	// Close discards what is queued. With a last message, it sends everything and then that instead.
	Close(last []byte)
}

// frameSize is the most that one message delays another, in bytes. The receiver of a larger message may keep it.
const frameSize = 64 << 10
