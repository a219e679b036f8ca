package s3

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/archive"
	"weensydb/internal/archive/archiver"
	"weensydb/internal/archive/replay"
	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/archivetest"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
)

const (
	baseEvery = time.Minute
	keep      = 2 * time.Minute
)

// A provider is a service, and the settings with which it is used.
type provider struct {
	name      string
	behaviors []behavior
	privateCA bool // of the service

	config       Config // without the endpoint and the CAs
	trustsCA     bool
	singleWriter bool
	large        bool // the database is larger than two parts and the buffers of the connection together

	soakOnly bool // another provider or test covers its path in a plain run

	refusal       string // the archiver must not start, and say this
	misconfigured bool   // so a restart does not help
}

var providers = []provider{
	{name: "Amazon S3", soakOnly: true},
	{name: "Backblaze B2", behaviors: []behavior{rejectsConditions}, singleWriter: true},
	{name: "Cloudflare R2", behaviors: []behavior{needsEqualParts, oneWriteASecond}, soakOnly: true},
	{name: "Cloudflare R2 with a lock", behaviors: []behavior{needsEqualParts, locks(409, "ObjectLockedByBucketPolicy")}},
	{name: "Ceph", behaviors: []behavior{joinsSlowly}, soakOnly: true},
	{name: "Ceph behind a proxy", behaviors: []behavior{behindAProxy(joinsSlowly)}, soakOnly: true},
	{name: "joining ends with the connection", behaviors: []behavior{joinsWhileConnected}, soakOnly: true},
	{name: "Storj with managed encryption", soakOnly: true},
	{name: "ignored conditions and a lock", behaviors: []behavior{ignoresConditions, locks(403, "AccessDenied")}, singleWriter: true,
		soakOnly: true},
	{name: "throttling", behaviors: []behavior{throttles}},
	{name: "slow uplink", behaviors: []behavior{hasSlowUplink}, large: true, soakOnly: true},
	{name: "virtual hosts required", behaviors: []behavior{needsVirtualHost}, config: Config{VirtualHosted: true}},
	{name: "AES256 required", behaviors: []behavior{needsEncryption("AES256", "")}, config: Config{Encryption: "AES256"},
		soakOnly: true},
	{name: "KMS key required", behaviors: []behavior{needsEncryption("aws:kms", "key")}, config: Config{KMSKey: "key"}},
	{name: "private CA", privateCA: true, trustsCA: true},

	{name: "Storj with encrypted names", behaviors: []behavior{listsByHash}, refusal: "ascending order", misconfigured: true},
	{name: "ignored start of listings", behaviors: []behavior{ignoresStartAfter}, refusal: "after a given name", misconfigured: true},
	{name: "ignored ranges", behaviors: []behavior{ignoresRanges}, refusal: "ignores the range", misconfigured: true},
	{name: "Backblaze B2 without the flag", behaviors: []behavior{rejectsConditions}, refusal: "--single-writer", misconfigured: true},
	{name: "Backblaze B2 with encryption", behaviors: []behavior{rejectsConditions}, config: Config{Encryption: "AES256"},
		refusal: "--s3-sse", misconfigured: true},
	{name: "ignored conditions without the flag", behaviors: []behavior{ignoresConditions}, refusal: "--single-writer", misconfigured: true},
	{name: "virtual hosts without the flag", behaviors: []behavior{needsVirtualHost}, refusal: "PathStyleDomainForbidden"},
	{name: "encryption without the flag", behaviors: []behavior{needsEncryption("AES256", "")}, refusal: "AccessDenied"},
	{name: "private CA without the flag", privateCA: true, refusal: "certificate"},
	{name: "outage", behaviors: []behavior{isDown}, refusal: "ServiceUnavailable"},
}

// TestProviders runs an archiver until retention has deleted a base and segments, and then restores. Time is virtual.
func TestProviders(t *testing.T) {
	setEnvironment(t, "AWS_ACCESS_KEY_ID", "static", "AWS_SECRET_ACCESS_KEY", "secret")
	for _, p := range providers {
		t.Run(p.name, func(t *testing.T) {
			if p.soakOnly {
				testutil.SoakOnly(t)
			}
			t.Parallel()
			clustertest.Simulate(t, p.test)
		})
	}
}

// serve starts the service, and returns it with a function that opens its bucket as a new process would.
func (p provider) serve(t *testing.T, c *clustertest.Cluster) (m *mock, open func() *Bucket) {
	parts := partLimits{minSize: 16 << 10, count: 4}
	if p.large {
		parts = partLimits{minSize: 1 << 20, count: 100}
	}
	m = newMock()
	m.minPart = int(parts.minSize)
	var intercepts []intercept
	for _, b := range p.behaviors {
		intercepts = append(intercepts, b(m))
	}
	m.setIntercept(func(w http.ResponseWriter, r *http.Request) bool {
		return slices.ContainsFunc(intercepts, func(answers intercept) bool { return answers(w, r) })
	})
	host := c.Net.NewHost()
	name := c.Net.SetName("s3", host)
	c.Net.SetName("bucket.s3", host)
	var listener net.Listener
	listener, err := host.Start().Listen(":9000")
	testutil.Must(t, err)
	config := p.config
	config.URL, config.Endpoint = "s3://bucket/team@site/db", "http://"+name+":9000"
	if p.privateCA {
		ca := certs.NewCA(t)
		listener = tls.NewListener(listener, &tls.Config{Certificates: []tls.Certificate{ca.IssueFor(name).Certificate}})
		config.Endpoint = "https://" + name + ":9000"
		if p.trustsCA {
			config.CAs = []*x509.Certificate{ca.Leaf}
		}
	}
	server := &http.Server{Handler: m, ErrorLog: log.New(t.Output(), "", 0)}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	return m, func() *Bucket {
		b, err := Open(config)
		testutil.Must(t, err)
		b.parts = parts
		return b
	}
}

func (p provider) test(t *testing.T, c *clustertest.Cluster) {
	_, open := p.serve(t, c)
	node := c.Add()
	size := 40 << 10
	node.Config.Memory = 16 << 20
	if p.large {
		size = 1000 << 10
		node.Config.Memory = 64 << 20
	}
	stopNode := node.StartSingle()
	db := dbtest.Connect(t, client.Config{Addr: node.Config.Memcache[0]})
	var items int64
	write := func(size int) {
		items++
		testutil.Must(t, db.Set(t.Context(), fmt.Sprint("k", items), archivetest.Noise(byte(items), size)))
	}
	for range 8 {
		write(size)
	}

	a := archiver.New(archiver.Config{
		Store: open(), SingleWriter: p.singleWriter,
		Timeout: 10 * time.Second, Interval: 10 * time.Second, BaseEvery: baseEvery, Keep: keep,
		Log: slog.New(slog.NewTextHandler(t.Output(), nil)), Now: time.Now,
		Dial: func(ctx context.Context) (net.Conn, error) { return network.Default.Dial(ctx, node.Config.Weensy[0]) },
	})
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan struct{})
	var result error
	go func() {
		defer close(ended)
		result = a.Run(ctx)
	}()
	defer func() {
		stop()
		<-ended
		stopNode()
		time.Sleep(joining) // for what the service is still doing
	}()
	if p.refusal != "" {
		if !chans.ClosedWithin(ended, 5*time.Minute) {
			t.Fatal("the archiver accepts the store")
		}
		misconfigured := errors.Is(result, archive.ErrUnsuitable) || errors.Is(result, archive.ErrUnconditional)
		if !strings.Contains(fmt.Sprint(result), p.refusal) || misconfigured != p.misconfigured {
			t.Errorf("the archiver ends with %v", result)
		}
		return
	}

	deadline := time.Now().Add(22 * time.Minute) // a simulation may take 30
	await := func(what string, holds func() bool) {
		for !holds() {
			if chans.ClosedWithin(ended, 20*time.Second) {
				t.Fatalf("the archiver ends with %v", result)
			}
			if failures := a.State().Failures; failures.Bases+failures.Uploads > 0 || time.Now().After(deadline) {
				t.Fatalf("while waiting for %s, the failures are %+v", what, failures)
			}
		}
	}
	identity, err := db.Identity(t.Context())
	testutil.Must(t, err)
	d := &archive.Database{Store: open(), Identity: identity}
	await("the first base", func() bool { return a.State().Restorable > 0 })
	firstBase := archivetest.List(t, d.Store, identity+"/base", "")[0]
	firstSegment, err := d.First(t.Context())
	testutil.Must(t, err)
	await("retention", func() bool {
		write(10)
		first, err := d.First(t.Context())
		testutil.Must(t, err)
		return first > firstSegment+3 && archivetest.List(t, d.Store, identity+"/base", "")[0] != firstBase
	})
	now := time.Now().UnixMilli()
	await("the last write", func() bool { return a.State().Restorable > now })
	stop()
	<-ended
	checkArchive(t, d, items)
}

// checkArchive restores the latest state, and verifies all bases and segments that remain.
func checkArchive(t *testing.T, d *archive.Database, items int64) {
	restored, err := replay.Restore(t.Context(), []*archive.Database{d}, io.Discard, replay.Options{})
	testutil.Must(t, err)
	if restored.Items != items {
		t.Errorf("the restore has %d of %d items", restored.Items, items)
	}
	verified, err := replay.Verify(t.Context(), d, replay.Resources{})
	testutil.Must(t, err)
	objects := archivetest.List(t, d.Store, d.Identity+"/base", "")
	const interrupted = 1 // by the archiver's stop
	if len(objects) > int(verified.Bases)+interrupted || verified.Gaps > 0 {
		t.Errorf("the archive has %d gaps, and %d usable bases among %q", verified.Gaps, verified.Bases, objects)
	}
	testutil.Must(t, d.SetVerified(t.Context(), time.Now()))
}
