// Package proxy is the command that runs package weensydb/internal/proxy.
package proxy

import (
	"fmt"
	"time"

	"github.com/alecthomas/kong"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
)

// Command is 'weensydb proxy'. Its variables differ from those of serve, which may share its environment.
type Command struct {
	Listen      string        `placeholder:"ADDR" env:"WEENSYDB_PROXY_LISTEN" help:"Listen address for memcached clients: host:port or unix:/path."`
	Server      string        `placeholder:"ADDRS" help:"Address of the server's --memcache listener. For a cluster, a comma-separated list of its nodes."`
	Timeout     time.Duration `placeholder:"D" default:"10s" env:"WEENSYDB_PROXY_TIMEOUT" help:"How long a request waits for the server."`
	AllowRemote bool          `env:"WEENSYDB_PROXY_ALLOW_REMOTE" help:"Accept a listen address that other machines can reach. Whoever connects has the proxy's login."`
	SocketMode  string        `placeholder:"MODE" env:"WEENSYDB_PROXY_SOCKET_MODE" help:"Permissions of a Unix socket in octal, such as 0660. Without it, they follow the umask."`
	HTTP        string        `name:"http" placeholder:"ADDR" env:"WEENSYDB_PROXY_HTTP" help:"Serve /metrics, /readyz and /healthz at host:port or unix:/path, without TLS or a login."`
	MaxConns    int           `placeholder:"N" default:"10000" env:"WEENSYDB_PROXY_MAX_CONNS" help:"Maximum open client connections; lowered to fit the file descriptor limit."`
	Memory      string        `placeholder:"SIZE" default:"128M" env:"WEENSYDB_PROXY_MEMORY" help:"Memory for large requests and replies."`
	Config      string        `placeholder:"F" env:"WEENSYDB_PROXY_CONFIG" help:"Take all settings from a TOML file, which can have several listeners."`
	Check       bool          `env:"-" help:"Check the settings and the files that they name, and exit."`
}

// Help returns the detailed help text.
func (*Command) Help() string {
	return `Run it on each machine of an application, and point the memcached library at --listen. The proxy keeps logged-in connections to the leader, and holds requests while a server restarts or a leader is elected. A write that a crash interrupts is sent again, and takes effect exactly once.

The keys of the --config file are the names of the flags. Each [[listener]] table inherits the keys at the top of the file.

SIGHUP reloads that file without closing clients. On Windows, restart the proxy instead. Certificates and passwords are also reloaded when their files change. On SIGINT (Ctrl-C) or SIGTERM the proxy finishes pending requests and exits with code 0.

Under systemd, a listener uses the socket unit that has its address, so a restart refuses no connection. With FileDescriptorStoreMax=N and LimitNOFILE above N, the next process also takes over up to N connected clients. Before systemd 254, add Environment=FDSTORE=N.`
}

// Run executes the command.
func (c *Command) Run(s *session.Session, line *kong.Context) error {
	for _, element := range line.Path {
		if flag := element.Flag; c.Config != "" && flag != nil && flag.Name != "config" && flag.Name != "check" {
			return exit.Misused("--%s cannot be used with --config: put it into the file", flag.Name)
		}
	}
	config, err := c.load(s)
	if err != nil {
		return err
	}
	if c.Check {
		_, err := fmt.Fprintln(s.Stdout, "the configuration is valid")
		return err
	}
	exit.AbortOnCrash()
	return run(s, c, config)
}

// load reads the settings and the credentials.
func (c *Command) load(s *session.Session) (*config, error) {
	if c.Config == "" {
		return c.fromFlags(s.Access).resolve(s, "--")
	}
	file, err := readSettings(c.Config)
	var config *config
	if err == nil {
		config, err = file.resolve(s, "")
	}
	if err != nil {
		return nil, exit.Misused("%s: %w", c.Config, err)
	}
	return config, nil
}

func (c *Command) fromFlags(a session.Access) *settings {
	listener := listenerSettings{
		Listen: c.Listen, Server: c.Server, Timeout: c.Timeout.String(), AllowRemote: c.AllowRemote,
		SocketMode: c.SocketMode, Access: a,
	}
	return &settings{HTTP: c.HTTP, MaxConns: c.MaxConns, Memory: c.Memory, listeners: []listenerSettings{listener}}
}
