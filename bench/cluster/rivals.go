//go:build linux

package main

import (
	"context"
	"errors"
	"net"
	"os"
	"time"
)

// The names of the rivals of -overload, other than etcd.
const (
	memcached = "memcached"
	valkey    = "Valkey"
)

// A rivalNode is the single memcached or Valkey server of a trial.
type rivalNode struct {
	group
	program string
}

func (r *rivalNode) processes() *group { return &r.group }

func (r *rivalNode) create(ctx context.Context) error {
	n, err := r.add()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(n.dir, 0o700); err != nil {
		return err
	}
	n.args = r.valkeyArgs(n)
	if r.name == memcached {
		n.args = r.memcachedArgs(n)
	}
	if err := r.start(n); err != nil {
		return err
	}
	_, err = r.leader(ctx)
	return err
}

func (r *rivalNode) memcachedArgs(n *node) []string {
	args := []string{r.program, "-l", n.client, "-U", "0", "-u", "root", "-c", "10000", "-t", "1"}
	if r.certificate == "" {
		return args
	}
	return append(args, "-Z", "-o", "ssl_chain_cert="+r.certificate+",ssl_key="+r.certificate)
}

func (r *rivalNode) valkeyArgs(n *node) []string {
	host, port, _ := net.SplitHostPort(n.client)
	args := []string{r.program, "--bind", host, "--protected-mode", "no", "--dir", n.dir, "--save", "",
		"--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0"}
	if r.certificate == "" {
		return append(args, "--port", port)
	}
	return append(args, "--port", "0", "--tls-port", port, "--tls-auth-clients", "no",
		"--tls-cert-file", r.certificate, "--tls-key-file", r.certificate)
}

// leader waits until the server answers.
func (r *rivalNode) leader(ctx context.Context) (*node, error) {
	return r.nodes[0], awaitMiss(ctx, r)
}

// awaitMiss waits until the first node of s answers a get.
func awaitMiss(ctx context.Context, s system) error {
	g := s.processes()
	return g.await(ctx, 20*time.Millisecond, func() error {
		conn, err := dialerOf(s, false)(ctx, g.nodes[0])
		if err != nil {
			return err
		}
		defer conn.Close()
		if _, err := conn.get(ctx, "absent"); !errors.Is(err, errMissing) {
			return err
		}
		return nil
	})
}

func (*rivalNode) tidy(context.Context, *node) error { return nil }

func (r *rivalNode) dial(ctx context.Context, addr string) (connection, error) {
	if r.name == memcached {
		return r.dialText(ctx, addr, &memcacheSyntax)
	}
	return r.dialText(ctx, addr, &respSyntax)
}
