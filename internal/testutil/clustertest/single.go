package clustertest

import (
	"context"
	"errors"
	"sync"

	"weensydb/internal/backend/config"
	"weensydb/internal/engine"
	"weensydb/internal/server"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/internal/wire"
)

// StartSingle runs a server without a cluster on the disk and the client addresses of a stopped,
// simulated Member, until stop, Kill or PowerOff is called, or the test ends.
func (m *Member) StartSingle() (stop func()) {
	t := m.cluster.t
	t.Helper()
	settings := engine.NewConfig(config.Settings(m.Config).Resolve())
	local, err := engine.Open(settings, wal.Options{FS: m.fileSystem(), MinSegmentSize: 64 << 10, SegmentSize: 4 << 20, Retain: settings.RetainLog, SkipRetained: true})
	if err != nil {
		t.Fatal(err)
	}
	local.Start()
	evicts := func() bool { return settings.Eviction != store.EvictNone }
	s := server.New(server.Config{Resolved: settings.Resolved, Backend: local.Calls.Backend, Evicts: evicts})
	killed, kill := context.WithCancel(context.Background())
	stop = sync.OnceFunc(func() {
		local.Calls.Stop()
		err := s.Shutdown(context.Background())
		if err = errors.Join(err, local.Close()); err != nil && killed.Err() == nil {
			t.Error(err)
		}
	})
	t.Cleanup(func() {
		if killed.Err() == nil { // a wait for the other call would stop virtual time
			stop()
		}
	})
	sockets := m.Host.Start()
	m.process = &Process{sockets: sockets, cancel: func() {
		kill()
		s.Abort() // its sessions may be waiting for the lost disk
		m.cluster.background.Go(stop)
	}}
	for dialect, addr := range map[wire.Dialect]string{wire.Weensy: m.Config.Weensy[0], wire.Memcache: m.Config.Memcache[0]} {
		l, err := sockets.Listen(addr)
		if err != nil {
			t.Fatal(err)
		}
		go s.Serve(l, dialect)
	}
	return stop
}
