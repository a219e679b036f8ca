//go:build linux

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime/pprof"
	"slices"
	"time"

	"weensydb/internal/base/chans"
)

// profile starts CPU profiles of the nodes and of this process, for the whole seconds of one
// round. The function that it returns waits until they are written. It does nothing without
// -profile, or for a system other than the build under test.
func (b *benchmark) profile(ctx context.Context, g *group, leader *node, name string) (finish func() error) {
	if b.profiles == "" || slices.Contains([]string{"etcd", "baseline", "single node"}, g.name) {
		return func() error { return nil }
	}
	if g.name == leased {
		name += "-leases"
	}
	length := b.plan.Length.Truncate(time.Second)
	sources := map[string]func(io.Writer) error{"callers": func(w io.Writer) error {
		if err := pprof.StartCPUProfile(w); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
		chans.Sleep(ctx, length)
		return ctx.Err()
	}}
	for _, n := range g.nodes {
		role := "follower2"
		switch n {
		case leader:
			role = "leader"
		case g.follower(leader):
			role = "follower1" // the one that the callers use
		}
		sources[role] = func(w io.Writer) error {
			return download(ctx, w, fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", n.http, length/time.Second))
		}
	}
	done := make(chan error, len(sources))
	for role, source := range sources {
		go func() { done <- save(filepath.Join(b.profiles, name+"-"+role+".prof"), source) }()
	}
	return func() (err error) {
		for range sources {
			err = errors.Join(err, <-done)
		}
		return err
	}
}

func save(path string, source func(io.Writer) error) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(source(f), f.Close())
}

func download(ctx context.Context, w io.Writer, url string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	reply, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer reply.Body.Close()
	if reply.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, reply.Status)
	}
	_, err = io.Copy(w, reply.Body)
	return err
}

// A profiler is a CPU profile of a node whose length is not known in advance.
type profiler struct{ conn *net.TCPConn }

// startProfiler begins a profile, which is discarded when ctx ends.
func startProfiler(ctx context.Context, n *node) (*profiler, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", n.http)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	const request = "GET /debug/pprof/profile?seconds=%d HTTP/1.1\r\nHost: %s\r\n\r\n"
	_, err = fmt.Fprintf(conn, request, spanPatience/time.Second, n.http)
	return &profiler{conn.(*net.TCPConn)}, err
}

// stop writes the profile. Closing one direction cancels the request, and the handler then sends what it has.
func (p *profiler) stop(w io.Writer) error {
	if err := p.conn.CloseWrite(); err != nil {
		return err
	}
	p.conn.SetDeadline(time.Now().Add(replyPatience))
	reply, err := http.ReadResponse(bufio.NewReader(p.conn), nil)
	if err != nil {
		return err
	}
	defer reply.Body.Close()
	if reply.StatusCode != http.StatusOK {
		return fmt.Errorf("profile of %s: %s", p.conn.RemoteAddr(), reply.Status)
	}
	_, err = io.Copy(w, reply.Body)
	return err
}
