//go:build linux

package main

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestChooseTrials(t *testing.T) {
	for args, want := range map[string]string{
		"-limping -only cpu-3ms -topologies 5-voters,2-shards": "cpu-3ms, 5-voters, WeensyDB; cpu-3ms, 5-voters, etcd; cpu-3ms, 2-shards, WeensyDB",
		"-overload -only single-disk -baseline /a/old,/b/c":    "single-disk, single, WeensyDB; single-disk, single, old; single-disk, single, c; single-disk, single, etcd; single-disk, single, Valkey",
		"-overload -only tls-cpu,rpc-cpu":                      "tls-cpu, single, WeensyDB; tls-cpu, single, memcached; tls-cpu, single, Valkey; rpc-cpu, single, WeensyDB",
		"-overload -only rpc-links,disks -servers etcd":        "disks, 3-voters, etcd",
		"-healthy -only loopback -baseline old":                "loopback, 3-voters, WeensyDB, old",
	} {
		b, err := parse(strings.Fields(args), io.Discard, io.Discard)
		if err != nil {
			t.Fatal(args, err)
		}
		if got := strings.Join(namesOf(b.trials, trial.String), "; "); got != want {
			t.Errorf("%s: got %q, want %q", args, got, want)
		}
	}
}

func TestReadConditions(t *testing.T) {
	const two = "STAT conditions 2\r\nSTAT 1:name no_leader\r\nSTAT 1:summary name: where\r\n" +
		"STAT 2:name clock_skew\r\nSTAT 2:where shard 1, node 2\r\nEND\r\n"
	for reply, want := range map[string]string{
		"STAT conditions 0\r\nEND\r\n": "",
		"STAT conditions 0\r\n":        noAnswer,
		two:                            "`no_leader`; `clock_skew` (shard 1, node 2)",
	} {
		if got := strings.Join(readConditions(strings.NewReader(reply)), "; "); got != want {
			t.Errorf("%q: got %q, want %q", reply, got, want)
		}
	}
}

// A silentConnection answers no set, unless it is responsive.
type silentConnection struct {
	connection
	responsive bool
	closed     chan struct{}
}

func (c silentConnection) Close() error {
	close(c.closed)
	return nil
}

func (c silentConnection) set(context.Context, string, []byte) error {
	if c.responsive {
		return nil
	}
	<-c.closed
	return errors.New("closed")
}

func TestClientsReconnectAfterATimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dials := 0
		clients := &crowd{nodes: []*node{{}}, data: dataSet{1, tagSize}, attempts: 3}
		clients.dial = func(context.Context, *node) (connection, error) {
			dials++
			return silentConnection{responsive: dials > 4, closed: make(chan struct{})}, nil
		}
		for i, want := range []struct {
			served bool
			took   time.Duration
			dials  int
		}{{false, 3 * time.Second, 3}, {true, time.Second, 5}, {true, 0, 5}} {
			began := time.Now()
			served := clients.request(t.Context(), (*caller).set)
			if took := time.Since(began); served != want.served || took != want.took || dials != want.dials {
				t.Errorf("request %d: served %v after %v and %d dials, want %+v", i+1, served, took, dials, want)
			}
		}
	})
}
