//go:build linux

package main

import (
	"context"
	"path/filepath"
	"time"
)

// A singleNode is a durable WeensyDB server with default settings, without a cluster.
type singleNode struct{ *weensyCluster }

// newSingle returns the server of -single.
func (b *benchmark) newSingle() *singleNode {
	c := b.newWeensy(b.programs.Memory)
	c.name = "single node"
	c.dir = filepath.Join(b.dir, "single")
	return &singleNode{c}
}

func (c *singleNode) create(ctx context.Context) error {
	n, err := c.add()
	if err != nil {
		return err
	}
	return c.serve(ctx, n)
}

// serve starts the node, and waits until it is ready.
func (c *singleNode) serve(ctx context.Context, n *node, flags ...string) error {
	n.args = []string{c.program, "serve", "--dir", n.dir, "--memory", c.memory, "--memcache", n.client, "--weensy", "", "--http", n.http}
	n.args = append(n.args, flags...)
	if n.host != nil {
		n.args = append(n.args, "--insecure")
	}
	if c.certificate != "" {
		n.args = append(n.args, "--tls-cert", c.certificate, "--tls-key", c.certificate)
	}
	if c.pprof {
		n.args = append(n.args, "--pprof")
	}
	if err := c.start(n); err != nil {
		return err
	}
	_, err := c.leader(ctx)
	return err
}

// leader waits until the node is ready.
func (c *singleNode) leader(ctx context.Context) (*node, error) {
	if c.certificate != "" {
		return c.nodes[0], awaitMiss(ctx, c)
	}
	return c.nodes[0], c.await(ctx, 20*time.Millisecond, func() error { return checkReady(c.nodes[0]) })
}
