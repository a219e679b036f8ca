package logstream_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/archive"
	"weensydb/internal/archive/archiver"
	"weensydb/internal/archive/logstream"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/archivetest"
	"weensydb/internal/testutil/clustertest"
)

// archiveUntilNow runs an archiver until it has a base, and the archive has all writes so far.
func archiveUntilNow(t *testing.T, to archive.Store, addr string) {
	t.Helper()
	a := archiver.New(archiver.Config{
		Store: to, Timeout: 10 * time.Second, Interval: time.Second, BaseEvery: time.Hour, Keep: 24 * time.Hour,
		Log: slog.New(slog.NewTextHandler(t.Output(), nil)), Now: time.Now,
		Dial: func(ctx context.Context) (net.Conn, error) { return network.Default.Dial(ctx, addr) },
	})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	began, ended := statusOf(t, addr).Clock, make(chan error, 1)
	go func() { ended <- a.Run(ctx) }()
	for deadline := time.Now().Add(3 * time.Minute); a.State().Restorable <= began; time.Sleep(time.Second) {
		if time.Now().After(deadline) {
			t.Fatalf("the archiver has not caught up: %+v", a.State())
		}
	}
	cancel()
	testutil.Must(t, <-ended)
}

func archivedKeys(t *testing.T, db *archive.Database, p archive.Period) (keys []string) {
	for segment, err := range db.Segments(t.Context(), p.First.Number, p.Last.Number) {
		testutil.Must(t, err)
		testutil.Must(t, segment.Each(func(archived archive.Record) error {
			record, err := store.ParseRecord(archived.Data)
			if err == nil && record.Effects[0].Kind == store.Put {
				keys = append(keys, string(record.Effects[0].Key))
			}
			return err
		}))
	}
	return keys
}

// startServers starts a single node, or a cluster. interrupt restarts the node, or replaces the leader.
func startServers(c *clustertest.Cluster, voters int, retain int64) (addr string, interrupt func()) {
	if voters == 0 {
		m := c.Add()
		m.Config.Memory, m.Config.RetainLog = 16<<20, retain
		stop := m.StartSingle()
		return addrOf(m), func() {
			stop()
			m.StartSingle()
		}
	}
	c.LogLimit = 64 << 10
	c.Adjust = func(config *weensydb.Config) { config.Memory, config.RetainLog = 16<<20, retain }
	return addrOf(c.Start(voters).Follower()), func() {
		c.Leader().Kill()
		c.Leader()
	}
}

func TestArchiverThatStopsForFiveMinutes(t *testing.T) {
	testutil.SoakOnly(t)
	for _, test := range []struct {
		name   string
		voters int
		retain int64
	}{{"single node", 0, 1 << 30}, {"cluster", 3, 1 << 30}, {"default settings", 0, 0}, {"cluster with default settings", 3, 0}} {
		t.Run(test.name, func(t *testing.T) {
			simulate(t, func(t *testing.T, c *clustertest.Cluster) {
				addr, interrupt := startServers(c, test.voters, test.retain)
				objects, w := new(archivetest.Memory), newWriter(t, addr)
				archiveUntilNow(t, objects, addr)
				for minute := range 5 {
					w.setMany(fmt.Sprint(minute, ":"), 12, 100<<10)
					w.ask("snapshot", 1, "SNAPSHOT")
					time.Sleep(time.Minute)
				}
				interrupt()
				archiveUntilNow(t, objects, addr)

				db := &archive.Database{Store: objects, Identity: statusOf(t, addr).Identity}
				survey, err := db.Survey(t.Context(), nil)
				testutil.Must(t, err)
				if len(survey.Periods) != 1 {
					t.Fatalf("the archive has %d periods", len(survey.Periods))
				}
				if got := archivedKeys(t, db, survey.Periods[0]); !slices.Equal(got, w.keys) {
					t.Errorf("the archive has the keys %v, want %v", got, w.keys)
				}
			})
		})
	}
}

// The leader asks its followers for the records that it lacks, and one of them does not answer.
func TestGapIsReportedWhileAFollowerIsSilent(t *testing.T) {
	testutil.SoakOnly(t)
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.ElectionTimeout = 3 * time.Second
		startServers(c, 3, 1<<20)
		addr := addrOf(c.Leader())
		w := newWriter(t, addr)
		w.set("first", 10)
		cursor, err := connect(t, addr).Watch("", nil)
		testutil.Must(t, err)
		for range 8 { // more than twice the memory
			w.setMany("k", 12, 450<<10)
			w.ask("snapshot", 1, "SNAPSHOT")
		}
		c.Net.Isolate(c.Follower().Host)
		const timeout = 2 * time.Second // the lowest of an archiver
		for attempt := 0; !errors.Is(err, logstream.ErrGap); attempt++ {
			if attempt == 5 || attempt > 0 && !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Fatalf("attempt %d has ended with %v", attempt, err)
			}
			socket := dial(t, addr)
			_, err = logstream.New(socket, timeout).Watch("", &cursor)
			socket.Close()
		}
	})
}
