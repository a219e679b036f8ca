package simulated

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net"
	"regexp"
	"strings"
	"time"

	"weensydb/client"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/testutil/linear"
)

// A textUser speaks memcached's text protocol without nowait, as a stock client does. It never
// repeats a request, and reconnects after each error.
type textUser struct {
	load *load
	addr string

	conn    net.Conn
	in      *bufio.Reader
	replies int  // on conn, without those of listings
	meta    bool // conn has carried a meta command, so it is not that of libmemcached
}

func newTextUser(l *load, m *machine) *textUser {
	return &textUser{load: l, addr: m.Config.Memcache[0]}
}

func (u *textUser) close() {
	if u.conn != nil {
		u.conn.Close()
		u.conn = nil
	}
}

// write sends requests. If the connection breaks, reading the reply fails too.
func (u *textUser) write(requests string) error {
	if u.conn == nil {
		ctx, cancel := u.load.context()
		defer cancel()
		conn, err := network.Default.Dial(ctx, u.addr)
		if err != nil {
			return failed(refused, err)
		}
		u.conn, u.in, u.replies, u.meta = conn, bufio.NewReader(conn), 0, false
	}
	u.meta = u.meta || metaCommand.MatchString(requests)
	u.conn.SetDeadline(time.Now().Add(patience))
	io.WriteString(u.conn, requests)
	return nil
}

var (
	metaCommand    = regexp.MustCompile(`(?m)^m[gsda] `)
	classicGet     = regexp.MustCompile(`^(get|gat)s? `)
	classicCommand = regexp.MustCompile(`^(gets?|gats?|set|add|replace|append|prepend|cas|delete|incr|decr|touch|flush_all)\s`)
)

// staysOpen reports whether the server still answers on the connection.
func (u *textUser) staysOpen() bool {
	io.WriteString(u.conn, "version\r\n")
	_, err := linear.ReadLine(u.in)
	return err == nil
}

// judge interprets the result of reading the reply to request. It returns the error of that request,
// and that of the requests pipelined behind it.
func (u *textUser) judge(request string, err error) (this, rest error) {
	if err == nil {
		u.replies++
		return nil, nil
	}
	defer u.close()
	says := func(reply string) bool { return strings.Contains(err.Error(), "SERVER_ERROR "+reply) }
	outage := says("shard unavailable") || says("no leader") || says("storage has failed")
	lastLine := says("not leader") || says("outcome unknown")
	readsAsMiss := classicGet.MatchString(request) && (outage || lastLine && !u.meta)
	switch {
	case !errors.Is(err, linear.ErrUnexpected):
		return failed(unknown, err), failed(unknown, err)
	case readsAsMiss:
		return fmt.Errorf("libmemcached would report a miss: %w", err), failed(unknown, err)
	case says("shard unavailable") && classicCommand.MatchString(request) && u.staysOpen():
		return fmt.Errorf("the connection has outlasted an outage: %w", err), failed(unknown, err)
	case says("outcome unknown"):
		return failed(abandoned, err), failed(abandoned, err)
	case says("not leader"), says("no leader") && u.replies == 0:
		return failed(refused, err), failed(refused, err)
	case says("out of disk space"), says("shard unavailable"), says("storage has failed"), says("slots have moved"), says("key held"),
		says("shard busy"), says("overloaded"):
		return failed(refused, err), failed(unknown, err)
	}
	return err, failed(unknown, err)
}

// pipeline sends requests together, and reports each result as it arrives.
func (u *textUser) pipeline(ops []linear.Op, report func(linear.Op, linear.Answer, error)) {
	var text strings.Builder
	for _, op := range ops {
		text.WriteString(op.Encode())
	}
	rest := u.write(text.String())
	for _, op := range ops {
		var got linear.Answer
		err := rest
		if err == nil {
			got, err = op.ReadAnswer(u.in)
			err, rest = u.judge(op.Encode(), err)
		}
		report(op, got, err)
	}
}

func (u *textUser) execute(op linear.Op) (got linear.Answer, err error) {
	u.pipeline([]linear.Op{op}, func(_ linear.Op, answer linear.Answer, failure error) { got, err = answer, failure })
	return got, err
}

// ask sends a request, and returns the lines of its reply up to one that starts with a given prefix.
func (u *textUser) ask(request string, last ...string) ([]string, error) {
	if err := u.write(request); err != nil {
		return nil, err
	}
	lines, err := u.readLines(last...)
	err, _ = u.judge(request, err)
	return lines, err
}

func (u *textUser) readLines(last ...string) (lines []string, err error) {
	for {
		line, err := linear.ReadLine(u.in)
		if err != nil {
			return nil, err
		}
		if strings.Contains(line, "ERROR") {
			return nil, fmt.Errorf("%w: %q", linear.ErrUnexpected, line)
		}
		lines = append(lines, line)
		for _, prefix := range last {
			if strings.HasPrefix(line, prefix) {
				return lines, nil
			}
		}
	}
}

// confirm reports whether the reply to a request ends with success, and not with denial.
func (u *textUser) confirm(request, success, denial string) (bool, error) {
	lines, err := u.ask(request, success, denial)
	return err == nil && strings.HasPrefix(lines[len(lines)-1], success), err
}

// maintain sends a request that involves several steps or shards, and may fail with any server error
// but the lack of memory. Only the lack of a leader shows that none of its steps was executed.
func (u *textUser) maintain(request, success string) ([]string, error) {
	lines, err := u.ask(request, success)
	if outcomeOf(err) == refused && strings.Contains(err.Error(), " leader") {
		return nil, err
	}
	if err != nil && strings.Contains(err.Error(), "SERVER_ERROR") && !strings.Contains(err.Error(), "memory") {
		return nil, failed(unknown, err)
	}
	return lines, err
}

// storeBulk stores items that fill the log and the TCP windows, and then expire.
func (u *textUser) storeBulk() error {
	for i := range 4 {
		_, err := u.ask(fmt.Sprintf("set bulk%d 0 %d 12000\r\n%s\r\n", i, 1+i, strings.Repeat("bulk", 3000)), "STORED")
		if err != nil {
			return err
		}
	}
	return nil
}

func (u *textUser) lock(lease time.Duration) (*grant, error) {
	lines, err := u.ask(fmt.Sprintf("lock %s %d %d\r\n", lockName, lease.Milliseconds(), shortWait.Milliseconds()), "LOCKED ", "BUSY")
	if err != nil || lines[0] == "BUSY" {
		return nil, err
	}
	g := new(grant)
	_, err = fmt.Sscanf(lines[0], "LOCKED %d", &g.fence)
	fence := fmt.Sprint(g.fence)
	g.write = func() (bool, error) {
		request := fmt.Sprintf("begin\r\nfence %s %s\r\nset %s 0 0 %d\r\n%[2]s\r\ncommit\r\n", lockName, fence, fencedKey, len(fence))
		return u.confirm(request, "COMMITTED", "ABORTED 1 STALE")
	}
	g.unlock = func() (bool, error) { return u.confirm("unlock "+lockName+" "+fence+"\r\n", "UNLOCKED", "LOST") }
	return g, err
}

func (u *textUser) send(body string) error {
	_, err := u.ask(fmt.Sprintf("send %s %d\r\n%s\r\n", mailboxName, len(body), body), "SENT #")
	return err
}

func (u *textUser) take() (*message, error) {
	request := fmt.Sprintf("take %s %d %d\r\n", mailboxName, messageLease.Milliseconds(), shortWait.Milliseconds())
	lines, err := u.ask(request, "EMPTY", bodyPrefix)
	if err != nil || lines[0] == "EMPTY" {
		return nil, err
	}
	var size, number, token uint64
	_, err = fmt.Sscanf(lines[0], "MESSAGE "+mailboxName+" %d #%d %d", &size, &number, &token)
	ack := func() (bool, error) {
		return u.confirm(fmt.Sprintf("ack %s %d %d\r\n", mailboxName, number, token), "ACKED", "LOST")
	}
	lease := func(d time.Duration) (bool, error) {
		return u.confirm(fmt.Sprintf("lease %s %d %d %d\r\n", mailboxName, number, token, d.Milliseconds()), "LEASE ", "LOST")
	}
	return &message{lines[len(lines)-1], ack, lease}, err
}

// receive is take without a lease.
func (u *textUser) receive() (*message, error) {
	lines, err := u.ask(fmt.Sprintf("recv %s %d\r\n", mailboxName, shortWait.Milliseconds()), "EMPTY", bodyPrefix)
	if err != nil || lines[0] == "EMPTY" {
		return nil, err
	}
	return &message{body: lines[len(lines)-1]}, nil
}

func (u *textUser) deletePrefix(prefix string) error {
	_, err := u.maintain("delete_prefix "+prefix+"\r\n", "DELETED ")
	return err
}

func (u *textUser) list() (items contents, position uint64, err error) {
	lines, err := u.ask("position\r\nkeys prefix "+watched+"\r\n", "END")
	if err != nil {
		return nil, 0, err
	}
	u.replies-- // a listing reads no item, so "no leader" may still follow it
	if _, err := fmt.Sscanf(lines[0], "POSITION %d", &position); err != nil {
		return nil, 0, err
	}
	request := "gets " + fencedKey // it needs at least one key
	for _, line := range lines {
		if words := strings.Fields(line); words[0] == "KEY" {
			request += " " + words[1]
		}
	}
	lines, err = u.ask(request+"\r\n", "END")
	items = contents{}
	for ; len(lines) > 1 && err == nil; lines = lines[2:] {
		var key string
		var flags, size int
		v := version{value: lines[1]}
		_, err = fmt.Sscanf(lines[0], "VALUE %s %d %d %d", &key, &flags, &size, &v.cas)
		items[key] = v
	}
	return items, position, err
}

// The lines with which a watch may end.
var (
	compacted = regexp.MustCompile(`STOPPED \d+ compacted|CLIENT_ERROR the position is not in the log`)
	mayResume = regexp.MustCompile(`STOPPED \d+ (leader|shutdown|unavailable|slow)$`)
)

func (u *textUser) watch(ctx context.Context, after uint64) iter.Seq2[client.Event, error] {
	return func(yield func(client.Event, error) bool) {
		defer u.close()
		err := u.write(fmt.Sprintf("watch prefix %s after %d\r\n", watched, after))
		if err != nil {
			yield(client.Event{}, err)
			return
		}
		conn := u.conn
		defer context.AfterFunc(ctx, func() { conn.Close() })()
		for {
			conn.SetDeadline(time.Now().Add(patience)) // longer than the pause between progress reports
			event, err := u.readEvent()
			if err != nil && compacted.MatchString(err.Error()) {
				err = client.ErrCompacted
			} else if err != nil {
				err, _ = u.judge("watch", err)
			}
			if !yield(event, err) || err != nil {
				return
			}
		}
	}
}

func (u *textUser) readEvent() (event client.Event, err error) {
	lines, err := u.readLines("")
	if err != nil {
		return event, err
	}
	var kind string
	var changes int
	fmt.Sscan(lines[0], &kind, &event.Position, &changes) // only EVENT has the last
	if kind == "STOPPED" && mayResume.MatchString(lines[0]) {
		return event, errors.New(lines[0])
	}
	if kind != "WATCHING" && kind != "PROGRESS" && kind != "EVENT" {
		return event, fmt.Errorf("%w: %q", linear.ErrUnexpected, lines[0])
	}
	for range changes {
		line, err := linear.ReadLine(u.in)
		if err != nil {
			return event, err
		}
		var change client.Change
		var flags, expiry, size int64
		fmt.Sscan(line, &kind, &change.Item.Key, &flags, &expiry, &size, &change.Item.CAS) // only PUT has all
		switch kind {
		case "PUT":
			line, err = linear.ReadLine(u.in)
			change.Kind, change.Item.Value = client.Stored, []byte(line)
		case "DELETE":
			change.Kind = client.Deleted
		case "FLUSH":
			change.Kind = client.Flushed
		default:
			err = fmt.Errorf("%w: %q in an event", linear.ErrUnexpected, line)
		}
		if err != nil {
			return event, err
		}
		event.Changes = append(event.Changes, change)
	}
	return event, nil
}
