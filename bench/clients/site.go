//go:build linux

package main

import (
	"os"
	"slices"
	"syscall"

	"weensydb/bench/rival"
	"weensydb/client"
)

// A site holds the servers and clients of one workload.
type site struct {
	*benchmark
	cleanups []func()
}

func (s *site) onClose(f func()) { s.cleanups = append(s.cleanups, f) }

func (s *site) close() {
	for _, f := range slices.Backward(s.cleanups) {
		f()
	}
}

func (s *site) start(r rival.Rival) (*rival.Server, error) {
	dir, err := os.MkdirTemp(s.dir, "")
	if err != nil {
		return nil, err
	}
	s.onClose(func() { os.RemoveAll(dir) })
	var server *rival.Server
	start := func() (err error) {
		server, err = r.Start(dir, rival.StartTimeout)
		return err
	}
	if s.pin {
		err = rival.On(serverProcessor, start)
	} else {
		err = start()
	}
	if err != nil {
		return nil, err
	}
	s.onClose(func() { server.End(syscall.SIGKILL) })
	return server, nil
}

func (s *site) startWeensy(args ...string) (*rival.Server, error) {
	return s.start(s.programs.Weensy("WeensyDB", append(args, "--http", "")...))
}

func configFor(server *rival.Server) client.Config {
	return client.Config{Addr: server.Target().Address, Timeout: timeout}
}
