//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/internal/sys/freeport"
	"weensydb/load"
)

// A setup describes a server with one thread. The zero value is this WeensyDB as a cache,
// without any other option.
type setup struct {
	memcached           bool
	tls, login, scraped bool
	durable, watched    bool // a durable one gets only sets
	tenants             bool // it has the most quotas, and many users; it needs login
	full                bool // a cache in which most sets evict
}

type server struct {
	*rival.Server
	metrics string // the URL, if it is scraped
}

// server returns the running server of a setup, with all keys set.
func (b *benchmark) server(ctx context.Context, want setup) (*server, error) {
	if s := b.servers[want]; s != nil {
		return s, nil
	}
	s := new(server)
	var more []string
	if want.scraped {
		addr, release, err := freeport.Reserve()
		if err != nil {
			return nil, err
		}
		defer release()
		more, s.metrics = []string{"--http", addr}, "http://"+addr+"/metrics"
	}
	r, err := b.rival(want, more)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(b.dir, "server-")
	if err != nil {
		return nil, err
	}
	err = rival.On(serverProcessor, func() (err error) {
		s.Server, err = r.Start(dir, rival.StartTimeout)
		return err
	})
	if err != nil {
		return nil, err
	}
	if b.servers[want] = s; want.watched {
		if err := s.watch(b.watchers); err != nil {
			return nil, err
		}
	}
	if want.full {
		return s, load.Fill(ctx, s.Target(), b.configFor(want))
	}
	return s, s.Fill(ctx, b.config)
}

// A full cache has this memory, and so many times the usual number of keys.
const fullMemory, fullKeys = "64M", 25

// configFor returns the load of a setup.
func (b *benchmark) configFor(s setup) load.Config {
	config := b.config
	if s.full {
		config.Keys *= fullKeys
	}
	return config
}

// rival returns the command line and the client settings of a setup.
func (b *benchmark) rival(want setup, args []string) (r rival.Rival, err error) {
	security, keys := new(load.Security), b.secrets
	if want.tls {
		security.TLS = keys.client
	}
	if want.login {
		security.User, security.Password = user, keys.password
	}
	programs := b.programs
	if want.memcached {
		if want.tls {
			args = append(args, "-Z", "-o", "ssl_chain_cert="+keys.certFile+",ssl_key="+keys.keyFile)
		}
		if want.login {
			args = append(args, "-Y", keys.passwordFile)
		}
		r = programs.MemcachedServer("memcached", append(args, "-t", "1", "-m", "4096", "-c", "20000")...)
	} else {
		if want.tls {
			args = append(args, "--tls-cert", keys.certFile, "--tls-key", keys.keyFile)
		}
		if want.full {
			programs.Memory = fullMemory
		}
		if want.tenants {
			var flags []string
			flags, err = b.tenantFlags(b.configFor(want).Keys)
			args = append(args, flags...)
		} else if want.login {
			var users string
			users, err = keys.authFile(programs.WeensyDB, b.dir)
			args = append(args, "--auth-file", users)
		}
		if !want.durable {
			args = append(args, "--cache")
		}
		r = programs.Weensy("weensydb", append(args, "--threads", "1", "--max-conns", "20000")...)
	}
	r.Security = security
	return r, err
}

func (b *benchmark) stopServers() {
	for _, s := range b.servers {
		s.End(syscall.SIGKILL)
	}
}

// whileScraped is Load with a request for the metrics during the measurement: at its first
// progress report, and then once a second.
func (s *server) whileScraped(t load.Target, c load.Config, p load.Plan) rival.Turn {
	return rival.Turn{On: s.Server, Measure: func(ctx context.Context, round int) ([]load.Result, error) {
		failed, due := s.scrape(ctx), 0.0 // this one opens the connection, and is not measured
		p.Progress = func(_ int, _ load.Target, seconds float64, _ int64) {
			if seconds > due && failed == nil {
				failed, due = s.scrape(ctx), due+1
			}
		}
		results, err := s.Load(t, c, p).Measure(ctx, round)
		return results, errors.Join(err, failed)
	}}
}

// scraper keeps its connection open and accepts gzip, as Prometheus does.
var scraper = http.Client{Transport: new(http.Transport), Timeout: 10 * time.Second}

func (s *server) scrape(ctx context.Context) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, s.metrics, nil)
	if err != nil {
		return err
	}
	request.SetBasicAuth(s.Security.User, s.Security.Password)
	response, err := scraper.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", s.metrics, response.Status)
	}
	_, err = io.Copy(io.Discard, response.Body)
	return err
}
