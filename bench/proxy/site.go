//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"weensydb/bench/rival"
	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/freeport"
	"weensydb/internal/clients/load"
)

// A site is the nodes and the relays.
type site struct {
	programs *rival.Programs
	dir      string
	nodes    []*rival.Process
	relays   []*relay // the proxy, and then those of HAProxy
	release  []func() // the ports
}

type relay struct {
	*rival.Process
	addr string
}

func (r *relay) target(p load.Protocol) load.Target {
	return load.Target{Name: r.addr, Address: r.addr, Protocol: p}
}

const haproxyConfig = `defaults
    mode tcp
    timeout connect 30s
    timeout client 1d
    timeout server 1d
listen weensydb
    bind %s
    server leader %s %s
`

// opensslConfig makes X25519 the first group. HAProxy 2.6 has no such setting for servers.
const opensslConfig = `openssl_conf = init
[init]
ssl_conf = ssl
[ssl]
system_default = defaults
[defaults]
Groups = X25519:P-256
`

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }

func (s *site) reserve(ports int) ([]string, error) {
	addrs := make([]string, ports)
	for i := range addrs {
		addr, release, err := freeport.Reserve()
		if err != nil {
			return nil, err
		}
		addrs[i], s.release = addr, append(s.release, release)
	}
	return addrs, nil
}

// start starts a cluster with TLS, the proxy, and an HAProxy for each version of TLS.
func (s *site) start(ctx context.Context) error {
	addrs, err := s.reserve(9)
	if err != nil {
		return err
	}
	clients, peers, relays := addrs[:3], addrs[3:6], addrs[6:]
	cert := s.path("cert.pem")
	if err := s.startNodes(clients, peers, cert); err != nil {
		return err
	}
	err = s.startRelay(ctx, relays[0], s.programs.WeensyDB, "proxy", "--listen", relays[0],
		"--server", strings.Join(clients, ","), "--tls-ca", cert, "--tls-cert", cert)
	if err != nil {
		return err
	}
	for i, version := range []string{"force-tlsv12", "force-tlsv13"} {
		addr, file, openssl := relays[1+i], s.path(version+".cfg"), s.path("openssl.cnf")
		tls := fmt.Sprintf("ssl ca-file %s crt %[1]s %s", cert, version)
		config := fmt.Appendf(nil, haproxyConfig, addr, clients[0], tls)
		if err := errors.Join(os.WriteFile(file, config, 0o600), os.WriteFile(openssl, []byte(opensslConfig), 0o600)); err != nil {
			return err
		}
		if err := s.startRelay(ctx, addr, "env", "OPENSSL_CONF="+openssl, "haproxy", "-db", "-f", file); err != nil {
			return err
		}
	}
	return nil
}

// startSingle starts a single server without TLS, the proxy and HAProxy. The result stands for a direct connection.
func (s *site) startSingle(ctx context.Context, maxConns int) (direct *relay, err error) {
	addrs, err := s.reserve(3)
	if err != nil {
		return nil, err
	}
	server, proxy, haproxy := addrs[0], addrs[1], addrs[2]
	limit := fmt.Sprint("--max-conns=", maxConns)
	node, err := rival.Launch([]string{
		s.programs.WeensyDB, "serve", "--memcache", server, "--weensy", "", "--http", "", "--memory", s.programs.Memory,
		"--dir", s.path("single"),
	}, io.Discard)
	if err != nil {
		return nil, err
	}
	s.nodes = append(s.nodes, node)
	err = s.startRelay(ctx, proxy, s.programs.WeensyDB, "proxy", "--listen", proxy, "--server", server, limit)
	if err != nil {
		return nil, err
	}
	file := s.path("plain.cfg")
	if err := os.WriteFile(file, fmt.Appendf(nil, haproxyConfig, haproxy, server, ""), 0o600); err != nil {
		return nil, err
	}
	return &relay{node, server}, s.startRelay(ctx, haproxy, "haproxy", "-db", "-f", file)
}

// startNodes creates a cluster whose first node leads.
func (s *site) startNodes(clients, peers []string, cert string) error {
	key, users := s.path("cluster.key"), s.path("users")
	admin := []string{"--cluster", peers[0], "--cluster-key", key}
	err := errors.Join(
		rival.WriteCertificate(cert),
		s.command("user", "add", "bench", "--no-password", "--auth-file", users),
		s.command(append([]string{"cluster", "init", "--dir", s.path("0")}, admin...)...),
	)
	if err != nil {
		return err
	}
	for i, addr := range clients {
		node, err := rival.Launch([]string{
			s.programs.WeensyDB, "serve", "--memcache", addr, "--weensy", "", "--http", "", "--memory", s.programs.Memory,
			"--dir", s.path(fmt.Sprint(i)), "--cluster", peers[i], "--cluster-key", key, "--join", peers[0],
			"--tls-cert", cert, "--tls-key", cert, "--tls-client-ca", cert, "--auth-file", users,
		}, io.Discard)
		if err != nil {
			return err
		}
		s.nodes = append(s.nodes, node)
	}
	return s.command(append([]string{"cluster", "status", "--wait", "3", "--timeout", "1m"}, admin...)...)
}

func (s *site) command(args ...string) error {
	if output, err := exec.Command(s.programs.WeensyDB, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", rival.Command(args...), err, output)
	}
	return nil
}

// startRelay returns when the relay passes a request on.
func (s *site) startRelay(ctx context.Context, addr string, args ...string) error {
	process, err := rival.Launch(args, io.Discard)
	if err != nil {
		return err
	}
	s.relays = append(s.relays, &relay{process, addr})
	ctx, cancel := context.WithTimeout(ctx, rival.StartTimeout)
	defer cancel()
	for err = ping(addr); err != nil && chans.Sleep(ctx, 20*time.Millisecond); {
		err = ping(addr)
	}
	return err
}

// cpuTime returns what r and the nodes have used so far.
func (s *site) cpuTime(r *relay) (total time.Duration, err error) {
	for _, process := range append([]*rival.Process{r.Process}, s.nodes...) {
		used, err := load.ProcessorTime(process.PID())
		if err != nil {
			return 0, err
		}
		total += used
	}
	return total, nil
}

func (s *site) stop() {
	for _, r := range s.relays {
		r.End(os.Kill)
	}
	for _, node := range s.nodes {
		node.End(os.Kill)
	}
	for _, release := range s.release {
		release()
	}
}
