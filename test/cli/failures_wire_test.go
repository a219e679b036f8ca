//go:build integration

package cli

import (
	"fmt"
	"io"
	"net"
	"regexp"
	"strings"
	"testing"

	"weensydb/internal/node/assembly"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/packet"
	"weensydb/internal/wire"
)

// In these requests, a semicolon ends a line.
var (
	// itemRequests are also sent in a transaction.
	itemRequests = []string{
		"gat 1 k", "gats 1 k", "get k", "gets k", "get ok k ok", "gat 1 ok k ok", "gats 1 k ok",
		"mg k", "mg k v", "mg k v T1", "mg k v R1", "mg k v N1", "ms k 1;v", "ms k 1 MA N1;v", "md k", "md k I", "ma k", "ma k N1", "me k",
		"protocol weensy;get k", "protocol weensy;set k 1;v", "protocol weensy;cas k 1 1;ab",
		"protocol weensy;delete k", "protocol weensy;exch k j", "ack box 1 1",
	}

	// writeRequests are itemRequests that are also sent with noreply.
	writeRequests = []string{
		"set k 0 0 1;v", "add k 0 0 1;v", "replace k 0 0 1;v", "append k 0 0 1;v", "prepend k 0 0 1;v", "cas k 0 0 1 1;v",
		"delete k", "incr k 1", "decr k 1", "touch k 1", "exch k j",
	}

	otherRequests = []string{
		"mg k v q", "mg k v T1 q", "mg k v R1 q", "mg k v N1 q", "ms k 1 q;v", "md k q", "ma k q",
		"flush_all", "flush_all noreply", "advance 1",
		"lock l 1000", "renew l 1 1000", "unlock l 1", "send box 1;m", "recv box", "take box 1000", "purge locks all",
		"lease box 1 1 1000", "release box 1 1 1000", "claim box 1000", "peek box 0", "backlog", "holders", "backlog_retries",
		"reserve box 1000 0 id", "yield box 1 1 0", "purge message box 1",
		"begin;send box 1;m;commit", "begin;nolimit;after 1;send box 1;m;commit",
		"begin;fence l 1;commit", "begin;delete k;commit_once id", "begin;delete k;prepare t", "commit t", "abort t",
		"stats", "backup_verified", "cache_memlimit 64", "lru_crawler metadump all", "lru_crawler mgdump all",
		"keys all", "list * values", "locks", "mailboxes", "prepared", "delete_prefix k", "watch log status",
	}
)

// opsWithoutStatus get no status or error from Execute or Query.
var opsWithoutStatus = []wire.Op{
	wire.Nothing, wire.Error, wire.MetaNoop, wire.Version, wire.Verbosity, wire.Abort, wire.Quit, wire.Hangup, wire.Help,
	wire.Auth, wire.Mechanisms, wire.Role, wire.Identity, wire.BackupArchived, wire.Shards, wire.Stamps,
	wire.Snapshot, wire.Backup, wire.Watch, wire.WatchKey, wire.Position, wire.WatchLog,
}

func textProbes(t *testing.T, db *assembly.DB) (probes []probe) {
	var requests []string
	for _, request := range itemRequests {
		requests = append(requests, request, "begin;"+request+";commit")
	}
	for _, request := range writeRequests {
		line, value, _ := strings.Cut(request, ";")
		requests = append(requests, request, "begin;"+request+";commit", strings.TrimSuffix(line+" noreply;"+value, ";"))
	}
	requests = append(requests, otherRequests...)

	var all, covered []wire.Op
	for _, request := range requests {
		for _, greeting := range []string{"", "nowait;"} { // an outage closes only the first kind of connection
			text := strings.ReplaceAll(greeting+request+";protocol memcache;mn;", ";", "\r\n")
			covered = append(covered, parseOps(t, text)...)
			probes = append(probes, probe{greeting + request, func() (verdict, string) {
				reply := converse(t, db, text)
				return judgeText(request, reply), reply
			}})
		}
	}
	for op := wire.Op(0); op.Valid(); op++ {
		all = append(all, op)
	}
	wantRows(t, "command", all, covered, opsWithoutStatus)
	return probes
}

// parseOps returns the operations in text, which must be valid.
func parseOps(t *testing.T, text string) (ops []wire.Op) {
	parser := wire.Parser{Dialect: wire.Memcache, MaxItemSize: 1 << 10}
	for in := []byte(text); len(in) > 0; {
		var r wire.Request
		n, complete := parser.Next(in, &r)
		if !complete || r.Op == wire.Error || r.Op == wire.Hangup {
			t.Errorf("%q is not valid: %s", text, r.Err)
			break
		}
		if r.Op == wire.Protocol {
			parser.Dialect = wire.Dialect(r.Delta)
		}
		ops, in = append(ops, r.Op), in[n:]
	}
	return ops
}

// converse sends requests on a new connection, and returns all replies.
func converse(t *testing.T, db *assembly.DB, requests string) string {
	conn, err := testutil.Connect(db.Host().Addr(wire.Memcache))
	check(t, err)
	defer conn.Close()
	_, err = io.WriteString(conn, requests)
	check(t, err)
	check(t, conn.(*net.TCPConn).CloseWrite())
	replies, err := io.ReadAll(conn)
	check(t, err)
	return string(replies)
}

var (
	// These match the end of a reply. A value is empty, and follows a line that begins with VALUE.
	errorReply    = regexp.MustCompile(`(^|\n)(ABORTED \d+ .*|(CLIENT_|SERVER_)?ERROR.*)\n$`)
	negativeReply = regexp.MustCompile(`(^|\n)(ABORTED \d+ )?(END|EN|NF|NS|EX|NOT_FOUND|NOT_STORED|EXISTS|LOST|STALE|BUSY|EMPTY)\r\n$`)
	noReply       = regexp.MustCompile(`^(OK\r\n)*(VALUE ok .*\n\r\n)*$`)
)

// judgeText returns the verdict on the replies to a request, which is followed by "protocol memcache" and "mn".
func judgeText(request, replies string) verdict {
	reply, open := strings.CutSuffix(replies, "OK\r\nMN\r\n")
	switch {
	case strings.HasPrefix(request, "abort ") && strings.Contains(reply, "COMMITTED"):
		return negative
	case negativeReply.MatchString(reply) && !strings.Contains(reply, "VALUE k "):
		return negative
	case strings.Contains(request, "noreply") && open && noReply.MatchString(reply):
		return silent
	case strings.Contains(request, "noreply") && open: // the client would take it for the reply to its next request
		return succeeded
	case errorReply.MatchString(reply), !open && noReply.MatchString(reply):
		return failed
	case strings.HasPrefix(request, "mg ") && noReply.MatchString(reply):
		return negative
	}
	return succeeded
}

// opcodesWithoutStatus never reach the backend.
var opcodesWithoutStatus = []byte{
	packet.Quit, packet.QuitQ, packet.Noop, packet.Version, packet.Verbosity, packet.SASLList, packet.SASLAuth, packet.SASLStep,
	packet.Pooled, 0xe1, 0xe2, // the last two ask for stamps and the identity
}

func binaryProbes(t *testing.T, db *assembly.DB) (probes []probe) {
	var all, covered []byte
	for _, row := range []struct {
		request packet.Packet
		opcodes []byte
	}{
		{packet.Packet{Key: "k", Extras: packet.Words(1)}, []byte{packet.Gat, packet.GatQ, packet.GatK, packet.GatKQ, packet.Touch}},
		{packet.Packet{Key: "k"}, []byte{packet.Get, packet.GetQ, packet.GetK, packet.GetKQ, packet.Delete, packet.DeleteQ}},
		{packet.Packet{Key: "k", Extras: packet.Words(0, 0)}, []byte{packet.Set, packet.SetQ, packet.Add, packet.AddQ, packet.Replace, packet.ReplaceQ}},
		{packet.Packet{Key: "k", Extras: packet.Words(0, 0), CAS: 1}, []byte{packet.Set, packet.SetQ}},
		{packet.Packet{Key: "k", Value: "v"}, []byte{packet.Append, packet.AppendQ, packet.Prepend, packet.PrependQ}},
		{packet.Packet{Key: "k", Extras: packet.Counter(1, 0, 0)}, []byte{packet.Incr, packet.IncrQ, packet.Decr, packet.DecrQ}},
		{packet.Packet{}, []byte{packet.Flush, packet.FlushQ, packet.Stat}},
	} {
		for _, opcode := range row.opcodes {
			request := row.request
			request.Op = opcode
			requests := packet.Requests(request, packet.Packet{Op: packet.Noop})
			isGet := parseOps(t, requests)[0] == wire.Get
			covered = append(covered, opcode)
			probes = append(probes, probe{fmt.Sprintf("opcode %#x", opcode), func() (verdict, string) {
				replies, err := packet.ReadReplies(strings.NewReader(converse(t, db, requests)))
				check(t, err)
				return judgeBinary(isGet, replies), fmt.Sprint(replies)
			}})
		}
	}
	for opcode := range 256 {
		var r wire.Request
		parser := wire.Parser{Dialect: wire.Memcache}
		parser.Next([]byte(packet.Requests(packet.Packet{Op: byte(opcode)})), &r)
		if r.Err != wire.ErrUnknown {
			all = append(all, byte(opcode))
		}
	}
	wantRows(t, "binary opcode", all, covered, opcodesWithoutStatus)
	return probes
}

// judgeBinary returns the verdict on the replies to a request and a no-op.
func judgeBinary(isGet bool, replies []packet.Packet) verdict {
	const notFound, exists, notStored = 1, 2, 5
	if len(replies) == 0 { // the connection was closed
		return failed
	}
	switch first := replies[0]; {
	case first.Op == packet.Noop && isGet, first.Status == notFound, first.Status == exists, first.Status == notStored:
		return negative
	case first.Status == 0:
		return succeeded
	}
	return failed
}
