package client

import (
	"bytes"
	"context"
	"strconv"

	"weensydb/internal/wire"
)

// Stats describes the items of a database. The counters restart with the server, and in a cluster they
// are the leader's.
type Stats struct {
	Items     uint64
	Bytes     uint64 // memory that the items use
	Limit     uint64 // the memory limit, in bytes, of which messages and buffers also take a part
	Hits      uint64 // keys that were read and found
	Misses    uint64 // keys that were read and not found
	Evictions uint64
}

// Ping checks that the server answers.
func (cl *Client) Ping(ctx context.Context) error {
	c := cl.newCall(wire.MetaNoop, wire.ReplyMetaNoop)
	defer c.release()
	c.request = protocol.AppendNoop(c.request)
	return cl.ask(ctx, "Ping", c)
}

// Stats returns the statistics of the database.
func (cl *Client) Stats(ctx context.Context) (Stats, error) {
	c := cl.newCall(wire.Stats, wire.ReplyStat)
	defer c.release()
	var s Stats
	c.listing = &listing{limit: maxStats, add: s.add}
	c.request = append(c.request, "stats\r\n"...)
	if err := cl.ask(ctx, "Stats", c); err != nil {
		return Stats{}, err
	}
	return s, nil
}

// maxStats limits the lines of a reply to stats.
const maxStats = 10_000

// add takes a line of the reply to stats.
func (s *Stats) add(_ int, r *wire.Reply) (err error) {
	fields := map[string]*uint64{
		"curr_items": &s.Items, "bytes": &s.Bytes, "limit_maxbytes": &s.Limit, "get_hits": &s.Hits, "get_misses": &s.Misses, "evictions": &s.Evictions,
	}
	name, value, _ := bytes.Cut(r.Rest, []byte(" "))
	if field := fields[string(name)]; field != nil {
		if *field, err = strconv.ParseUint(string(value), 10, 64); err != nil {
			return wire.ErrReply
		}
	}
	return nil
}
