package proxy

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/BurntSushi/toml"

	"weensydb/internal/base/quantity"
	"weensydb/internal/base/sys/listen"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/proxy"
)

const (
	maxFile    = 1 << 20 // bytes of the configuration
	minMemory  = 8 << 20
	minTimeout = time.Second
)

// settings are the flags or the configuration file, as they were written.
type settings struct {
	HTTP     string `toml:"http"`
	MaxConns int    `toml:"max-conns"`
	Memory   string `toml:"memory"`

	listeners []listenerSettings
}

type listenerSettings struct {
	Listen      string `toml:"listen"`
	Server      string `toml:"server"`
	Timeout     string `toml:"timeout"`
	AllowRemote bool   `toml:"allow-remote"`
	SocketMode  string `toml:"socket-mode"`
	session.Access
}

func readSettings(path string) (*settings, error) {
	text, err := textio.ReadFile(path, maxFile)
	if err != nil {
		return nil, err
	}
	var file struct {
		settings
		listenerSettings
		Tables []toml.Primitive `toml:"listener"`
	}
	file.MaxConns, file.Memory, file.Timeout = 10000, "128M", "10s"
	meta, err := toml.Decode(text, &file)
	if err != nil {
		return nil, err
	}
	for _, table := range file.Tables {
		l := file.listenerSettings
		if l.TLS != nil { // or the decoder would overwrite the inherited value
			l.TLS = new(*l.TLS)
		}
		if err := meta.PrimitiveDecode(table, &l); err != nil {
			return nil, err
		}
		file.listeners = append(file.listeners, l)
	}
	switch unknown := meta.Undecoded(); {
	case len(unknown) > 0:
		return nil, fmt.Errorf("unknown key %q; 'weensydb proxy --help' lists the settings", unknown[0].String())
	case len(file.Tables) == 0:
		file.listeners = append(file.listeners, file.listenerSettings)
	case file.Listen != "":
		return nil, errors.New("listen belongs in a [[listener]] table, because the file has such tables")
	}
	return &file.settings, nil
}

// A config is valid settings, with their credentials.
type config struct {
	http      string
	maxConns  int
	memory    int64
	listeners []*listenerConfig
}

type listenerConfig struct {
	addr   string
	mode   fs.FileMode
	access session.Access
	files  string // the state of the files in access before they were read
	target proxy.Target
}

// resolve checks the settings, and reads the credentials. In errors, dashes precede the name of a setting.
func (s *settings) resolve(env *session.Session, dashes string) (*config, error) {
	memory, err := quantity.Size(s.Memory)
	switch {
	case err != nil:
		return nil, exit.Misused("%smemory: %w", dashes, err)
	case memory < minMemory:
		return nil, exit.Misused("%smemory must be at least %dM", dashes, minMemory>>20)
	case s.MaxConns < 1:
		return nil, exit.Misused("%smax-conns must be at least 1", dashes)
	case s.HTTP != "" && !isAddress(s.HTTP):
		return nil, exit.Misused("%shttp: %q is neither host:port nor unix:/path", dashes, s.HTTP)
	}
	c := &config{http: s.HTTP, maxConns: s.MaxConns, memory: memory}
	for _, written := range s.listeners {
		l, err := written.resolve(env, dashes)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(c.listeners, func(other *listenerConfig) bool { return other.addr == l.addr }) {
			return nil, exit.Misused("two listeners have the address %q", l.addr)
		}
		c.listeners = append(c.listeners, l)
	}
	return c, nil
}

func (s *listenerSettings) resolve(env *session.Session, dashes string) (*listenerConfig, error) {
	if err := s.checkAddresses(dashes); err != nil {
		return nil, err
	}
	timeout, err := quantity.Duration(s.Timeout)
	if err != nil {
		return nil, exit.Misused("%stimeout: %w", dashes, err)
	}
	if timeout < minTimeout || timeout > time.Hour {
		return nil, exit.Misused("%stimeout must be between %v and 1h", dashes, minTimeout)
	}
	var mode uint64
	if s.SocketMode != "" {
		if mode, err = strconv.ParseUint(s.SocketMode, 8, 9); err != nil || mode == 0 {
			return nil, exit.Misused("%ssocket-mode: %q is not an octal mode such as 0660", dashes, s.SocketMode)
		}
	}
	l := &listenerConfig{addr: s.Listen, mode: fs.FileMode(mode), target: proxy.Target{Servers: s.Server, Timeout: timeout}}
	l.access = s.Access
	l.files = l.fileState()
	security, err := env.Load(l.access, "")
	if err != nil {
		return nil, err
	}
	l.target.Options = security.Options
	return l, security.CheckAddr(s.Server)
}

func (s *listenerSettings) checkAddresses(dashes string) error {
	host, _, _ := net.SplitHostPort(s.Listen)
	switch {
	case s.Listen == "" || s.Server == "":
		return exit.Misused("%slisten and %[1]sserver are required", dashes)
	case !isAddress(s.Listen):
		return exit.Misused("%slisten: %q is neither host:port nor unix:/path", dashes, s.Listen)
	case !isUnix(s.Listen) && !listen.IsLoopback(host) && !s.AllowRemote:
		return exit.Misused("%slisten: other machines can reach %q, and whoever connects has the proxy's login; "+
			"use a loopback address or a Unix socket, or set %[1]sallow-remote", dashes, s.Listen)
	}
	for _, addr := range handshake.Split(s.Server) {
		if !isAddress(addr) {
			return exit.Misused("%sserver: %q is neither host:port nor unix:/path", dashes, addr)
		}
		if addr == s.Listen {
			return exit.Misused("%sserver: %q is the proxy's own address", dashes, addr)
		}
	}
	return nil
}

func isUnix(addr string) bool    { return strings.HasPrefix(addr, "unix:") }
func isAddress(addr string) bool { return isUnix(addr) && addr != "unix:" || isHostPort(addr) }

func isHostPort(addr string) bool {
	_, port, _ := net.SplitHostPort(addr)
	_, err := strconv.ParseUint(port, 10, 16)
	return err == nil && !isUnix(addr)
}

// fileState returns a text that changes with the files of the credentials.
func (l *listenerConfig) fileState() string {
	var state strings.Builder
	for _, name := range []string{l.access.TLSCA, l.access.TLSCert, l.access.TLSKey, l.access.PasswordFile} {
		if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() {
			fmt.Fprintln(&state, name, info.Size(), info.ModTime().UnixNano())
		}
	}
	return state.String()
}

func listenAt(addr string, mode fs.FileMode) (net.Listener, error) {
	if path, ok := strings.CutPrefix(addr, "unix:"); ok {
		return listen.UnixMode(path, mode)
	}
	return net.Listen("tcp", addr)
}
