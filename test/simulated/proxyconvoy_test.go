//go:build integration

package simulated

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb/internal/base/sys/netconn"
)

func TestProxyConvoys(t *testing.T) {
	t.Parallel()
	runScript(t, "a crash of the leader changes no order", func(s script) {
		leader := s.Start(3).Leader()
		p := s.sidecarOf(s.Members...)
		s.ask(p.address, setRequest("log", "start"), "STORED", 1)
		for _, m := range s.Members {
			m.SetExactSyncTime(20 * time.Millisecond)
		}
		want := "start"
		for i := range 200 {
			word := fmt.Sprint(" ", i)
			conn := s.dial(p.address)
			if i%3 == 0 {
				conn.Write(numberedPacket(0x19, 0, 0, nil, "log", word))
			} else {
				conn.send(strings.Replace(quietSet("log", word), "set", "append", 1))
			}
			conn.Close()
			want += word
			time.Sleep(entryGap)
			if i == 100 {
				leader.Kill()
			}
		}
		s.wantValue(p.address, "log", want)
	})
	for name, cut := range map[string]bool{"clients that read first share commits": false, "no read sees its own write": true} {
		runScript(t, name, func(s script) {
			const clients, syncTime = 100, 20 * time.Millisecond
			m, p := s.startSingleSidecar()
			s.ask(p.address, setRequest("n", "0"), "STORED", 1)
			m.SetExactSyncTime(time.Second)
			var conns []textConn
			for i := range clients {
				conns = append(conns, s.dial(p.address))
				conns[i].send("mg n v\nincr n 1 noreply\n")
				time.Sleep(entryGap / 2)
			}
			m.SetExactSyncTime(syncTime)
			closed, began := 0, time.Now()
			for i, conn := range conns {
				if i == 0 {
					conn.replies.Peek(1)
					began = time.Now()
				}
				if cut && i == 16 { // The shared round trip has begun.
					time.Sleep(syncTime / 4)
					m.Host.Reset(1)
				}
				if conn.line() == "EOF" {
					closed++
				} else if got := conn.line(); got != fmt.Sprint(i) {
					s.t.Errorf("client %d has read %s", i, got)
				}
			}
			if took := time.Since(began); took > clients/2*syncTime || (closed > 0) != cut {
				s.t.Errorf("the backlog has taken %v, and %d clients were closed", took, closed)
			}
			s.wantValue(p.address, "n", fmt.Sprint(clients))
		})
	}
	runScript(t, "a dead shard fails only its own clients", func(s script) {
		dead, hot := s.StartSharded(2, 1).KeyOn(1, "k"), s.KeyOn(0, "k")
		p := s.sidecarOf(s.LeaderOf(0))
		s.ask(p.address, setRequest(hot, "0"), "STORED", 1)
		s.LeaderOf(1).Kill()
		s.LeaderOf(0).SetExactSyncTime(200 * time.Millisecond)
		increment := "incr " + hot + " 1 noreply\n"
		var conns []textConn
		for _, requests := range []string{"", quietSet(dead, "v"), "", quietSet(dead, "v"), ""} {
			conn := s.dial(p.address)
			conn.send(requests + increment + "mn\n")
			conns = append(conns, conn)
			time.Sleep(entryGap)
		}
		for i, conn := range conns {
			if conn.SetDeadline(time.Now().Add(longTimeout)); i%2 == 0 {
				s.wantLine(conn, "MN")
			} else {
				s.wantClosed(conn, "a write to a dead shard is confirmed")
			}
		}
		s.wantValue(p.address, hot, "5")
	})
	runScript(t, "a client that has given up gets no later reply", func(s script) {
		m := s.Start(1).Leader()
		p := s.sidecarOf(m)
		m.Kill()
		var conns []textConn
		for _, requests := range []string{"get k\n" + setRequest("k", "v"), setRequest("k", "like login")} {
			conns = append(conns, s.dial(p.address))
			conns[len(conns)-1].send(requests)
		}
		time.Sleep(time.Second)
		for _, conn := range conns {
			netconn.CloseWrite(conn.Conn)
		}
		time.Sleep(entryGap)
		m.Start()
		for _, conn := range conns {
			s.wantClosed(conn, "a reply follows a dropped request")
		}
		s.ask(p.address, "get k\n", "END", 1)
	})
}
