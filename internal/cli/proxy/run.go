package proxy

import (
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"net"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"weensydb/internal/base/sys/rlimit"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/logqueue"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/proxy"
)

const (
	// pollInterval is how often the files of the credentials are checked for changes.
	pollInterval = 2 * time.Second

	// spareDescriptors are kept for refused clients, checks, HTTP and files.
	spareDescriptors = 192

	// drainMargin is added to the hold time of a listener that closes, because it reads further writes for a second,
	// and the last one may be held in full. The unit of setup has a longer stop timeout.
	drainMargin = 5 * time.Second
)

// A service is the running command.
type service struct {
	command *Command
	env     *session.Session // without a terminal, since no reload may ask for a password
	logger  *slog.Logger
	config  *config // of the start
	proxy   *proxy.Proxy
	passed  []*passedSocket
	closing sync.WaitGroup

	mu        sync.Mutex           // guards changes of listeners, and reads by other goroutines than that of run
	listeners map[string]*listener // by address
}

type listener struct {
	*proxy.Listener
	config *listenerConfig
}

func run(s *session.Session, c *Command, config *config) error {
	stop, reload := make(chan os.Signal, 1), make(chan os.Signal, 1)
	signal.Notify(stop, os.Interrupt, syscall.SIGTERM)
	defer signal.Stop(stop)
	signal.Notify(reload, syscall.SIGHUP)
	defer signal.Stop(reload)
	signal.Ignore(syscall.SIGPIPE) // the reader of the log may exit

	log := logqueue.New(s.Stderr)
	defer log.Close()
	v := &service{command: c, config: config, listeners: map[string]*listener{}}
	v.env, v.logger = session.New(strings.NewReader(""), log, log), slog.New(slog.NewTextHandler(log, nil))
	v.proxy = proxy.New(proxy.Config{Memory: config.memory, MaxConns: v.maxConns(), Logger: v.logger})
	passed, clients, err := inherit()
	if err != nil {
		return exit.Refused("%w", err)
	}
	v.passed = passed
	defer v.close()
	if err := v.apply(config); err != nil {
		return exit.Refused("%w", err)
	}
	v.adopt(clients)
	if config.http != "" {
		server, err := v.serveHTTP(config.http)
		if err != nil {
			return exit.Refused("--http: %w", err)
		}
		defer server.Close()
	}
	daemon.SdNotify(false, daemon.SdNotifyReady)

	poll := time.NewTicker(pollInterval)
	defer poll.Stop()
	for {
		select {
		case <-reload:
			v.reload()
		case <-poll.C:
			v.reloadCredentials(false)
		case <-stop:
			signal.Stop(stop) // a second signal ends the process
			daemon.SdNotify(false, daemon.SdNotifyStopping)
			v.logger.Info("stopping")
			return nil
		}
	}
}

// maxConns allows for a connection to a node for each client.
func (v *service) maxConns() int {
	limit := rlimit.Descriptors()
	possible := max(1, (limit-spareDescriptors)/2)
	if limit == 0 || possible >= v.config.maxConns {
		return v.config.maxConns
	}
	v.logger.Warn("the file descriptor limit lowers the connection limit", "descriptors", limit, "connections", possible)
	return possible
}

// apply changes the listeners to those of c. After an error, nothing has changed.
func (v *service) apply(c *config) error {
	sockets := map[string]net.Listener{}
	for _, l := range c.listeners {
		if v.listeners[l.addr] != nil {
			continue
		}
		socket, err := v.listen(l)
		if err != nil {
			for _, opened := range sockets {
				opened.Close()
			}
			return err
		}
		sockets[l.addr] = socket
	}
	next := map[string]*listener{}
	for _, l := range c.listeners {
		if old := v.listeners[l.addr]; old != nil {
			old.SetTarget(l.target)
			v.changeMode(l, old.config.mode)
			next[l.addr] = &listener{old.Listener, l}
		} else {
			v.logger.Info("listening", "address", sockets[l.addr].Addr().String(), "server", l.target.Servers)
			next[l.addr] = &listener{v.proxy.Serve(sockets[l.addr], l.target), l}
		}
	}
	v.replace(next, (*proxy.Listener).Close)
	v.rejectUnused()
	return nil
}

// changeMode applies the socket mode of a listener that stays open.
func (v *service) changeMode(l *listenerConfig, old fs.FileMode) {
	path, isSocket := strings.CutPrefix(l.addr, "unix:")
	if !isSocket || l.mode == old {
		return
	}
	if l.mode == 0 {
		v.logger.Warn("the socket keeps its mode until a restart", "listener", l.addr)
	} else if err := os.Chmod(path, l.mode); err != nil {
		v.logger.Error("cannot change the mode of the socket", "error", err)
	}
}

// replace drains the listeners that are not in next, in the background.
func (v *service) replace(next map[string]*listener, drain func(*proxy.Listener, context.Context)) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for addr, l := range v.listeners {
		if next[addr] == nil {
			v.closing.Go(func() {
				ctx, cancel := context.WithTimeout(context.Background(), l.config.target.Timeout+drainMargin)
				defer cancel()
				drain(l.Listener, ctx)
			})
		}
	}
	v.listeners = next
}

// close passes idle clients to the next process, as far as the file descriptor store of systemd has room.
func (v *service) close() {
	capacity, _ := strconv.ParseInt(os.Getenv("FDSTORE"), 10, 64) // without it, there is no store
	var offered, closed atomic.Int64
	var keep func(proxy.Client) bool
	if capacity > 0 {
		keep = func(client proxy.Client) bool {
			stored := offered.Add(1) <= capacity && store(client) == nil
			if !stored {
				closed.Add(1)
			}
			return stored
		}
	}
	v.replace(nil, func(l *proxy.Listener, ctx context.Context) { l.HandOver(ctx, keep) })
	v.closing.Wait()
	if closed.Load() > 0 {
		v.logger.Warn("closed idle clients that systemd cannot store", "clients", closed.Load(), "limit", capacity)
	}
}

// current returns the listeners, sorted by address.
func (v *service) current() (all []*proxy.Listener) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, addr := range slices.Sorted(maps.Keys(v.listeners)) {
		all = append(all, v.listeners[addr].Listener)
	}
	return all
}

func (v *service) reload() {
	if v.command.Config == "" {
		v.reloadCredentials(true)
		return
	}
	c, err := v.command.load(v.env)
	if err == nil {
		err = v.apply(c)
	}
	if err != nil {
		v.logger.Error("cannot reload; the previous configuration stays", "error", err)
		daemon.SdNotify(false, fmt.Sprintf("STATUS=the last reload failed: %q", err))
		return
	}
	if start := v.config; c.http != start.http || c.maxConns != start.maxConns || c.memory != start.memory {
		v.logger.Warn("a change of http, max-conns or memory needs a restart")
	}
	v.logger.Info("reloaded the configuration", "listeners", len(c.listeners))
	daemon.SdNotify(false, "STATUS=")
}

// reloadCredentials reads the files that have changed, or else all.
func (v *service) reloadCredentials(all bool) {
	for addr, l := range v.listeners {
		c := l.config
		state := c.fileState()
		if state == c.files && !all {
			continue
		}
		c.files = state
		v.env.Access = c.access
		security, err := v.env.Reload(remote.Security{Options: c.target.Options})
		if err != nil {
			v.logger.Error("cannot reload; the previous credentials stay", "listener", addr, "error", err)
			continue
		}
		c.target.Options = security.Options
		l.SetTarget(c.target)
		v.logger.Info("reloaded the credentials", "listener", addr)
	}
}
