// Package database is the application layer of the network scenarios: a server and a client of
// memcached's text protocol, made of WeensyDB's own parser, encoders and Table.
package database

import (
	"fmt"

	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

const (
	memory      = 16 << 20
	maxItemSize = 1 << 10
	now         = 1 // no item expires, so the Table's clock stands still
)

// Server executes the set and get requests of one connection.
type Server struct {
	arena  *store.Arena
	table  *store.Table
	parser wire.Parser
	input  []byte // an incomplete request
}

// NewServer returns a Server with an empty Table, which must be closed.
func NewServer() *Server {
	arena := store.NewArena(memory, 0)
	return &Server{
		arena:  arena,
		table:  store.New(store.Options{Log: store.NewCounter(0), Arena: arena, MaxItemSize: maxItemSize}),
		parser: wire.Parser{Dialect: wire.Memcache, MaxItemSize: maxItemSize},
	}
}

// Close frees the Table.
func (s *Server) Close() { s.arena.Close() }

// Receive takes the next bytes of the stream, and returns the replies to the requests that they complete.
func (s *Server) Receive(data string) string {
	s.input = append(s.input, data...)
	var replies []byte
	for {
		var request wire.Request
		n, ok := s.parser.Next(s.input, &request)
		if ok {
			replies = s.execute(replies, &request)
		}
		if n == 0 {
			return string(replies)
		}
		s.input = s.input[n:]
	}
}

func (s *Server) execute(replies []byte, r *wire.Request) []byte {
	var result store.Result
	switch r.Op {
	case wire.Set:
		s.table.Execute(&store.Request{Op: store.Set, Key: r.Key, Value: r.Value, Flags: r.Flags, Expiry: store.Never}, now, &result)
		if result.Status != store.OK {
			return wire.AppendLine(replies, wire.ErrNoMemory)
		}
		return wire.AppendLine(replies, "STORED")
	case wire.Get:
		s.table.Execute(&store.Request{Op: store.Get, Key: r.Key}, now, &result)
		if result.Status == store.OK {
			replies = wire.AppendValue(replies, r.Key, &wire.Item{Value: result.Value, Flags: result.Item.Flags}, false)
			replies = wire.AppendLine(replies, string(result.Value))
		}
		return wire.AppendLine(replies, "END")
	case wire.Error:
		return wire.AppendLine(replies, r.Err)
	}
	return wire.AppendLine(replies, wire.ErrUnknown)
}

// Client sets a key, and gets it when the server has confirmed that.
type Client struct {
	Key, Value string

	Done bool  // the reply to the get is complete
	Err  error // why a reply is wrong

	found bool
	input []byte // an incomplete reply
}

// Start returns the first request.
func (c *Client) Start() string { return string(wire.Memcache.AppendSet(nil, c.Key, []byte(c.Value))) }

// Receive takes the next bytes of the stream, and returns the next request, if one is due.
func (c *Client) Receive(data string) (request string) {
	c.input = append(c.input, data...)
	for c.Err == nil {
		var reply wire.Reply
		n, err := wire.ParseReply(wire.Memcache, c.input, maxItemSize, &reply)
		switch {
		case err != nil:
			c.Err = err
		case n == 0:
			return request
		case reply.Kind == wire.ReplyStored:
			request = string(wire.Memcache.AppendGet(nil, c.Key))
		case reply.Kind == wire.ReplyValue && string(reply.Key) == c.Key && string(reply.Data) == c.Value:
			c.found = true
		case reply.Kind == wire.ReplyEnd && c.found:
			c.Done = true
		default:
			c.Err = fmt.Errorf("unexpected reply %q", c.input[:n])
		}
		c.input = c.input[n:]
	}
	return ""
}
