//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
)

// An etcdCluster has default settings, but for peer TLS, the largest recommended quota, and -etcd-flags.
type etcdCluster struct {
	group
	program   string
	flags     []string
	members   int
	compacted int64 // revision
}

func (b *benchmark) newEtcd() *etcdCluster {
	c := &etcdCluster{group: b.newGroup("etcd", "etcd"), program: b.etcd, flags: strings.Fields(b.etcdFlags), members: voters}
	if b.rpc {
		c.members = 1
	}
	return c
}

// etcdVersion returns the version of etcd and of the Go that built it.
func etcdVersion(program string) (string, error) {
	out, err := exec.Command(program, "--version").Output()
	if err != nil {
		return "", fmt.Errorf("etcd: %w", err)
	}
	found := regexp.MustCompile(`(?s)etcd Version: (\S+).*Go Version: (\S+)`).FindSubmatch(out)
	if found == nil {
		return "", fmt.Errorf("%s is not etcd", program)
	}
	return fmt.Sprintf("etcd %s, %s", found[1], found[2]), nil
}

func (c *etcdCluster) processes() *group { return &c.group }

func (c *etcdCluster) create(ctx context.Context) error {
	var members []string
	for range c.members {
		n, err := c.add()
		if err != nil {
			return err
		}
		members = append(members, n.name+"=https://"+n.advertised)
	}
	for _, n := range c.nodes {
		n.args = []string{c.program, "--name", n.name, "--data-dir", n.dir,
			"--listen-client-urls", "http://" + n.client, "--advertise-client-urls", "http://" + n.client,
			"--listen-peer-urls", "https://" + n.peer, "--initial-advertise-peer-urls", "https://" + n.advertised,
			"--initial-cluster", strings.Join(members, ","), "--peer-auto-tls",
			"--quota-backend-bytes", fmt.Sprint(int64(8 << 30)), "--logger", "zap", "--log-level", "error"}
		n.args = append(n.args, c.flags...)
		if err := c.start(n); err != nil {
			return err
		}
	}
	_, err := c.leader(ctx)
	return err
}

func etcdClient(addr string) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{Endpoints: []string{addr}, Logger: zap.NewNop()})
}

func etcdStatus(ctx context.Context, n *node) (*clientv3.StatusResponse, error) {
	// gRPC would wait a second or more after a refused connection.
	probe, err := net.Dial("tcp", n.client)
	if err != nil {
		return nil, err
	}
	probe.Close()
	ctx, cancel := context.WithTimeout(ctx, replyPatience)
	defer cancel()
	db, err := etcdClient(n.client)
	if err != nil {
		return nil, err
	}
	defer db.Close()
	return db.Status(ctx, n.client)
}

// leader waits until all members know a leader and have applied their logs.
func (c *etcdCluster) leader(ctx context.Context) (leader *node, err error) {
	err = c.await(ctx, 20*time.Millisecond, func() error {
		leader = nil
		for _, n := range c.nodes {
			switch s, err := etcdStatus(ctx, n); {
			case err != nil:
				return err
			case s.Leader == 0 || s.RaftAppliedIndex < s.RaftIndex:
				return fmt.Errorf("%s is not ready", n.name)
			case s.Leader == s.Header.MemberId:
				leader = n
			}
		}
		if leader == nil {
			return errors.New("no leader")
		}
		return nil
	})
	return leader, err
}

// tidy compacts the history, so that it does not grow and no compaction runs during a measurement.
func (c *etcdCluster) tidy(ctx context.Context, leader *node) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	db, err := etcdClient(leader.client)
	if err != nil {
		return err
	}
	defer db.Close()
	latest, err := db.Get(ctx, key(0))
	if err != nil || latest.Header.Revision == c.compacted {
		return err
	}
	c.compacted = latest.Header.Revision
	_, err = db.Compact(ctx, c.compacted, clientv3.WithCompactPhysical())
	return err
}

func (c *etcdCluster) dial(ctx context.Context, addr string) (connection, error) {
	db, err := etcdClient(addr)
	if err != nil {
		return nil, err
	}
	if !c.pinned {
		return &etcdConnection{db: db}, nil
	}
	bare, err := dialBare(addr)
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	db.KV = clientv3.NewKVFromKVClient(etcdserverpb.NewKVClient(bare), db)
	return &etcdConnection{db: db, bare: bare}, nil
}

// An etcdConnection is a client with one endpoint, and the session of its locks.
type etcdConnection struct {
	db   *clientv3.Client
	bare *bareConn // which carries the requests for keys, or nil

	open       sync.Once // by the first lock
	session    *concurrency.Session
	sessionErr error
}

func (c *etcdConnection) Close() (err error) {
	if c.session != nil {
		err = c.session.Close()
	}
	if c.bare != nil {
		c.bare.Close()
	}
	return errors.Join(err, c.db.Close())
}

func (c *etcdConnection) set(ctx context.Context, key string, value []byte) error {
	_, err := c.db.Put(ctx, key, string(value))
	return err
}

var errMissing = errors.New("not found")

func (c *etcdConnection) get(ctx context.Context, key string) ([]byte, error) {
	reply, err := c.db.Get(ctx, key) // linearizable by default
	if err != nil {
		return nil, err
	}
	if len(reply.Kvs) == 0 {
		return nil, errMissing
	}
	return reply.Kvs[0].Value, nil
}

func (c *etcdConnection) update(ctx context.Context, keys [2]string, values [2][]byte) error {
	read, err := c.db.Txn(ctx).Then(clientv3.OpGet(keys[0]), clientv3.OpGet(keys[1])).Commit()
	if err != nil {
		return err
	}
	var unchanged [2]clientv3.Cmp
	var puts [2]clientv3.Op
	for i, key := range keys {
		found := read.Responses[i].GetResponseRange().Kvs
		if len(found) == 0 {
			return errMissing
		}
		unchanged[i] = clientv3.Compare(clientv3.ModRevision(key), "=", found[0].ModRevision)
		puts[i] = clientv3.OpPut(key, string(values[i]))
	}
	written, err := c.db.Txn(ctx).If(unchanged[:]...).Then(puts[:]...).Commit()
	if err == nil && !written.Succeeded {
		return errors.New("the transaction had a conflict")
	}
	return err
}

func (c *etcdConnection) lockCycle(ctx context.Context, name string) error {
	c.open.Do(func() { c.session, c.sessionErr = concurrency.NewSession(c.db) })
	if c.sessionErr != nil {
		return c.sessionErr
	}
	mutex := concurrency.NewMutex(c.session, name)
	if err := mutex.Lock(ctx); err != nil {
		return err
	}
	return mutex.Unlock(ctx)
}
