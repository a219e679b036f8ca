package naming

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"weensydb/internal/clients/registry"
)

// pipeTo serves one request in memory, in the way that addr names.
func pipeTo(_ context.Context, _, addr string) (net.Conn, error) {
	near, far := net.Pipe()
	go func() {
		defer far.Close()
		far.Read(make([]byte, 4096))
		switch addr {
		case "breaks late":
			time.Sleep(990 * time.Millisecond)
			return
		case "healthy":
			time.Sleep(20 * time.Millisecond)
			io.WriteString(far, "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 2\r\n\r\nok")
		case "hangs in the body":
			io.WriteString(far, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\no")
		case "streams":
			for _, err := io.WriteString(far, "HTTP/1.1 200 OK\r\n\r\n"); err == nil; _, err = io.WriteString(far, "x") {
				time.Sleep(30 * time.Millisecond)
			}
		}
		io.Copy(io.Discard, far)
	}()
	return near, nil
}

// lateContext has passed its deadline before it ends, as happens under http.Client.Timeout.
type lateContext struct {
	context.Context
	deadline time.Time
}

func (c lateContext) Deadline() (time.Time, bool) { return c.deadline, true }

func TestOnlyTheFaultyEndpointIsAvoided(t *testing.T) {
	for _, c := range []struct {
		name, first, avoided string
		change               func(*http.Request)
	}{
		{"no header", "hangs", "hangs", nil},
		{"no body", "hangs in the body", "hangs in the body", nil},
		{"little time is left for the second", "breaks late", "breaks late", nil},
		{"a stream outlasts the deadline", "streams", "", nil},
		{"an invalid header", "hangs", "", func(r *http.Request) { r.Header.Set("a b", "c") }},
		{"the request's body fails", "hangs", "", func(r *http.Request) { r.Body = io.NopCloser(iotest.ErrReader(errors.New("broken"))) }},
		{"the timer precedes the context", "hangs", "hangs", func(r *http.Request) {
			*r = *r.WithContext(lateContext{context.Background(), time.Now().Add(time.Second)})
		}},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &service{base: &http.Transport{DialContext: pipeTo}}
			s.update([]registry.Endpoint{{Addr: c.first}, {Addr: "healthy", Load: 100}})
			req, _ := http.NewRequest("GET", "http://files/", nil)
			if c.change != nil {
				c.change(req)
			}
			resp, err := (&http.Client{Transport: &Transport{services: map[string]*service{"files": s}}, Timeout: time.Second}).Do(req)
			if err == nil {
				_, err = io.ReadAll(resp.Body)
				resp.Body.Close()
			}
			var avoided []string
			for _, v := range s.servers {
				if !v.failed.IsZero() {
					avoided = append(avoided, v.addr)
				}
			}
			if got := strings.Join(avoided, ", "); err == nil || got != c.avoided {
				t.Errorf("%s: avoids %q, want %q (%v)", c.name, got, c.avoided, err)
			}
			time.Sleep(time.Minute) // the endpoints notice that their connections are closed
			s.update(nil)
		})
	}
}
