package simulated

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"weensydb/internal/base/sys/network"
	"weensydb/internal/testutil/clustertest"
)

// held are the numbers that the clients of one database have.
type held struct{ fence, message, lease, cas, position uint64 }

// TestReplacementRejectsOldNumbers loses all disks of a database, and repeats its history in a new one.
func TestReplacementRejectsOldNumbers(t *testing.T) {
	t.Parallel()
	for name, sizes := range map[string][]int{"single server": {1}, "cluster": oneShard, "shards": twoShards} {
		runSlowFleet(t, name, name != "shards", sizes, func(f *fleet) {
			for _, m := range f.Members {
				m.SetSkew(time.Until(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)))
			}
			lose := f.beginEmpty()
			old := f.holdNumbers(f.lastShardKey())
			lose()
			time.Sleep(time.Second)
			defer f.beginEmpty()()

			m, key := f.Members[0], f.lastShardKey()
			f.ask(m, "advance 0\n", "POSITION 0\r", 1) // so an import keeps any earlier CAS token
			now := f.holdNumbers(key)
			if now.fence <= old.position || now.cas <= old.position {
				f.t.Errorf("the replacement has issued %+v after %+v", now, old)
			}
			f.ask(m, "advance 0\n", "POSITION 0\r", 0)
			f.ask(m, fmt.Sprintf("renew report %d 60000\n", old.fence), "LOST", 1)
			f.ask(m, fmt.Sprintf("ack jobs %d %d\n", old.message, old.lease), "LOST", 1)
			f.ask(m, fmt.Sprintf("cas %s 0 0 1 %d\nx\n", key, old.cas), "EXISTS", 1)
			for _, keys := range []string{"all", "key " + key} {
				f.wantWatch(fmt.Sprintf("watch %s after %d", keys, old.position), "CLIENT_ERROR the position is not in the log")
				f.wantWatch(fmt.Sprintf("watch %s after 0", keys), "PUT "+key)
			}
		})
	}
}

// beginEmpty starts a database on the empty disks of all members. lose ends it, and empties them again.
func (f *fleet) beginEmpty() (lose func()) {
	if only := f.Members[0]; len(f.Members) == 1 {
		stop := only.StartSingle()
		return func() {
			stop()
			only.ReplaceDisk()
		}
	}
	f.launch(f.Members...)
	creation := f.beginCreation(f.Members[0], time.Minute)
	creation.running.Wait()
	must(f.t, creation.err)
	f.admit(f.Members...)
	return func() {
		for _, m := range f.Members {
			m.PowerOff()
			m.ReplaceDisk()
		}
	}
}

func (f *fleet) lastShardKey() string {
	if last := f.Members[len(f.Members)-1].Shard; last > 0 {
		return f.KeyOn(last, "k")
	}
	return "k"
}

// holdNumbers takes a lock, leases a message and stores an item.
func (s script) holdNumbers(key string) (h held) {
	s.t.Helper()
	m := s.Members[0]
	s.scanReply(m, "lock report 60000\n", "LOCKED %d", &h.fence)
	s.ask(m, "send jobs 1\nx\n", "SENT", 1)
	s.scanReply(m, "take jobs 60000\n", "MESSAGE jobs 1 #%d %d", &h.message, &h.lease)
	s.scanReply(m, "ms "+key+" 1 c\nx\n", "HD c%d", &h.cas)
	s.scanReply(m, "position\n", "POSITION %d", &h.position)
	return h
}

// scanReply sends a request, and parses the first line of its reply.
func (s script) scanReply(m *clustertest.Member, request, format string, values ...any) {
	s.t.Helper()
	conn, err := network.Default.Dial(s.t.Context(), m.Config.Memcache[0])
	must(s.t, err)
	defer conn.Close()
	_, err = io.WriteString(conn, strings.ReplaceAll(request, "\n", "\r\n"))
	must(s.t, err)
	line, err := bufio.NewReader(conn).ReadString('\n')
	must(s.t, err)
	if _, err := fmt.Sscanf(line, format, values...); err != nil {
		s.t.Fatalf("%q: got %q, want %q", request, line, format)
	}
}

// wantWatch checks how the first change or error of a watch begins.
func (s script) wantWatch(request, want string) {
	s.t.Helper()
	conn, err := network.Default.Dial(s.t.Context(), s.Members[0].Config.Memcache[0])
	must(s.t, err)
	defer conn.Close()
	must(s.t, conn.SetDeadline(time.Now().Add(time.Minute)))
	_, err = io.WriteString(conn, request+"\r\n")
	must(s.t, err)
	for in := bufio.NewReader(conn); ; {
		line, err := in.ReadString('\n')
		must(s.t, err)
		switch word, _, _ := strings.Cut(line, " "); {
		case word == "WATCHING", word == "PROGRESS", word == "EVENT":
		case strings.HasPrefix(line, want):
			return
		default:
			s.t.Fatalf("%q: got %q, want %q", request, line, want)
		}
	}
}
