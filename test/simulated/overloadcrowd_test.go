package simulated

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"connectrpc.com/connect"

	"weensydb/api"
	"weensydb/client"
	"weensydb/internal/backend/config"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/node/httpapi"
	"weensydb/internal/testutil/clustertest"
)

// A bottleneck of slowRate bytes a second has room for slowCapacity sets of a crowd.
const slowRate, slowCapacity = 125_000, 12

// A setter stores an item, and returns when ctx ends at the latest.
type setter func(ctx context.Context, key, value string) error

// A crowd is independent clients, which send at a steady rate however long the replies take.
type crowd struct {
	script
	setters  []setter // used in turn
	key      func(n int) string
	value    string
	attempts int           // for each set
	timeout  time.Duration // of each attempt
	recovery time.Duration // that an overload may need

	running sync.WaitGroup
	sent    int

	mu     sync.Mutex // guards the rest
	stored int
	failed []time.Time // when each attempt that has failed began
}

func (s script) newCrowd(setters ...setter) *crowd {
	c := &crowd{script: s, setters: setters, value: strings.Repeat("v", 10_000), attempts: 3, timeout: time.Second}
	c.recovery = 5 * time.Second
	c.key = func(n int) string { return fmt.Sprint("crowd", n) }
	s.t.Cleanup(c.running.Wait)
	return c
}

// send starts so many sets a second for some seconds, and returns how many sets were stored in each on average.
func (c *crowd) send(rate, seconds int) (goodput float64) {
	before, _ := c.results()
	for range rate * seconds {
		set, key := c.setters[c.sent%len(c.setters)], c.key(c.sent)
		c.sent++
		c.running.Go(func() { c.retry(set, key) })
		time.Sleep(time.Second / time.Duration(rate))
	}
	after, _ := c.results()
	return float64(after-before) / float64(seconds)
}

func (c *crowd) retry(set setter, key string) {
	for range c.attempts {
		began := time.Now()
		ctx, cancel := context.WithTimeout(context.Background(), c.timeout)
		err := set(ctx, key, c.value)
		cancel()
		refused := err == errRefusedGet || err != nil && strings.Contains(err.Error(), "overloaded, write not executed")
		if err != nil && !refused && time.Since(began) < c.timeout*99/100 { // a server may see the deadline first
			c.t.Errorf("set %s: %v", key, err)
		}
		if c.note(began, err); err == nil {
			return
		}
	}
}

func (c *crowd) note(began time.Time, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil {
		c.stored++
	} else {
		c.failed = append(c.failed, began)
	}
}

// results returns the number of sets that were stored in time, and when the last attempt began that was not.
func (c *crowd) results() (stored int, lastFailure time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, began := range c.failed {
		if began.After(lastFailure) {
			lastFailure = began
		}
	}
	return c.stored, lastFailure
}

// during runs f until the returned function is called, which waits for it.
func (s script) during(f func(ctx context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { f(ctx) })
	stop = func() {
		cancel()
		running.Wait()
	}
	s.t.Cleanup(stop)
	return stop
}

// A textConn is a connection to a memcached listener.
type textConn struct {
	net.Conn
	replies *bufio.Reader
}

func dialText(ctx context.Context, m *clustertest.Member) (textConn, error) {
	conn, err := network.Default.Dial(ctx, m.Config.Memcache[0])
	return textConn{conn, bufio.NewReader(conn)}, err
}

func (s script) dial(m *clustertest.Member) textConn {
	s.t.Helper()
	conn, err := dialText(s.t.Context(), m)
	must(s.t, err)
	s.t.Cleanup(func() { conn.Close() })
	return conn
}

// send writes requests. A failure shows in the replies.
func (c textConn) send(requests string) {
	io.WriteString(c, strings.ReplaceAll(requests, "\n", "\r\n"))
}

// line returns the next line of the replies, or the error.
func (c textConn) line() string {
	line, err := c.replies.ReadString('\n')
	if err != nil {
		return err.Error()
	}
	return strings.TrimSpace(line)
}

func (c textConn) closeWrite() { c.Conn.(interface{ CloseWrite() error }).CloseWrite() }

// textSetters open a connection for each set.
func textSetters(members ...*clustertest.Member) (setters []setter) {
	for _, m := range members {
		setters = append(setters, func(ctx context.Context, key, value string) error {
			conn, err := dialText(ctx, m)
			if err != nil {
				return err
			}
			defer conn.Close()
			deadline, _ := ctx.Deadline()
			conn.SetDeadline(deadline)
			conn.send(setRequest(key, value))
			if reply := conn.line(); reply != "STORED" {
				return fmt.Errorf("got %q", reply)
			}
			return nil
		})
	}
	return setters
}

var errRefusedGet = errors.New("the server has closed the connection, since an error would read as a miss")

// textGetter reads an item instead, with a connection for each get.
func textGetter(m *clustertest.Member, key string) setter {
	return func(ctx context.Context, _, _ string) error {
		conn, err := dialText(ctx, m)
		if err != nil {
			return err
		}
		defer conn.Close()
		deadline, _ := ctx.Deadline()
		conn.SetDeadline(deadline)
		conn.send("get " + key + "\n")
		switch reply := conn.line(); {
		case reply == "EOF":
			return errRefusedGet
		case !strings.HasPrefix(reply, "VALUE"):
			return fmt.Errorf("got %q", reply)
		}
		return nil
	}
}

// rpcSetters start an HTTP listener on each member. The calls to one share a connection.
func (s script) rpcSetters(members ...*clustertest.Member) (setters []setter) {
	for _, kv := range s.kvClients(members...) {
		setters = append(setters, func(ctx context.Context, key, value string) error {
			_, err := kv.Put(ctx, &api.PutRequest{Key: []byte(key), Value: []byte(value)})
			return err
		})
	}
	return setters
}

// kvClients starts an HTTP server for each member, and returns gRPC clients of those.
func (s script) kvClients(members ...*clustertest.Member) (clients []api.KVServiceClient) {
	web := s.httpClient()
	for _, m := range members {
		clients = append(clients, api.NewKVServiceClient(web, s.serveHTTP(m), connect.WithGRPC()))
	}
	return clients
}

func (s script) httpClient() *http.Client {
	transport := &http.Transport{
		Protocols: new(http.Protocols),
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			return network.Default.Dial(ctx, address)
		},
	}
	transport.Protocols.SetUnencryptedHTTP2(true)
	s.t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

// serveHTTP starts an HTTP server for m, and returns its URL.
func (s script) serveHTTP(m *clustertest.Member) string {
	address := netip.AddrPortFrom(m.Host.IP, 6163).String()
	listener, err := m.Host.Start().Listen(address)
	must(s.t, err)
	web := httpapi.Serve(listener, httpapi.Options{Settings: config.Settings{Logger: m.Config.Logger}})
	web.SetHost(m.Node.Host, m.Node)
	s.t.Cleanup(func() { web.Close() })
	return "http://" + address
}

// goSetter uses one Go client for all sets.
func (s script) goSetter(m *clustertest.Member) setter {
	db, err := client.Open(client.Config{Addr: m.Config.Memcache[0]})
	must(s.t, err)
	s.t.Cleanup(func() { db.Close() })
	return func(ctx context.Context, key, value string) error {
		return db.Set(ctx, key, []byte(value))
	}
}

func setRequest(key, value string) string {
	return fmt.Sprintf("set %s 0 0 %d\n%s\n", key, len(value), value)
}
