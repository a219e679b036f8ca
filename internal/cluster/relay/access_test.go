package relay_test

import (
	"io"
	"net"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weensydb/internal/backend/admission"
	"weensydb/internal/backend/auth"
	"weensydb/internal/cluster/relay"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/wire"
)

const manyConns = wire.ErrManyConns + "\r\n"

// secured returns nodes that require client certificates, and have the users app and ann.
func secured(t *testing.T, portable bool, wait time.Duration) (p *pair, ca *certs.CA, users string) {
	ca, users = certs.NewCA(t), authtest.File(t, "app - read,write app:", "ann secret read")
	own := ca.Issue("server")
	return newPair(t, portable, func(_ uint64, c *relay.Config) {
		guard, err := auth.Load(auth.Files{TLSCert: own.CertFile, TLSKey: own.KeyFile, TLSClientCA: ca.CertFile, AuthFile: users})
		must(t, err)
		c.Server.Guard, c.Wait = guard, wait
	}), ca, users
}

func TestUsersThroughARelay(t *testing.T) {
	onBothDrivers(t, func(t *testing.T, portable bool) {
		p, ca, users := secured(t, portable, time.Hour)
		s := p.elect()
		app, nobody := ca.Client(ca.Issue("app")), ca.Client(ca.Issue("nobody"))
		p.leader.dialTLS(app).ask("role\r\n", leader)
		c := p.follower.dialTLS(app).ask("role\r\nget app:k\r\nmg k\r\n", follower+"END\r\n"+wire.ErrDenied+"\r\n")
		p.follower.dialTLS(nobody).ask("auth ann wrong\r\n", "").ends(wire.ErrAuthFailure + "\r\n")
		p.follower.dialTLS(nobody).ask("role\r\nauth ann secret\r\n"+strings.Repeat("mn\r\n", 20_000),
			wire.ErrUnauthenticated+"\r\nOK\r\n"+strings.Repeat("MN\r\n", 20_000))
		foreign := p.follower.dialTLS(ca.Client(certs.NewCA(t).Issue("app")))
		io.WriteString(foreign, "role\r\n")
		foreign.ends("")

		socket, err := net.Listen("unix", filepath.Join(testutil.SocketDir(t), "s"))
		must(t, err)
		anonymous := dial(t, "unix:"+p.follower.serve(socket, wire.Memcache)).ask("get k\r\n", wire.ErrUnauthenticated+"\r\n")

		authtest.Write(t, users, "ann secret read")
		must(t, p.leader.config.Server.Guard.Reload())
		c.ends("")
		must(t, s.Resign(t.Context()))
		anonymous.ends("")
	})
}

func TestFollowerBecomesLeaderAfterTheHandshake(t *testing.T) {
	p, ca, _ := secured(t, false, time.Hour)
	p.follower.SetRoute(relay.Route{Leader: 1})
	c := p.follower.dialTLS(ca.Client(ca.Issue("app"))).ask("role\r\nmg k\r\n", "")
	p.follower.lead()
	c.ask("", leader+wire.ErrDenied+"\r\n")
}

func TestNoLeaderOverTLS(t *testing.T) {
	p, ca, _ := secured(t, false, time.Millisecond)
	p.follower.dialTLS(ca.Client(ca.Issue("app"))).ask("version\r\n", "").ends(noLeader)
}

func TestEachNodeAppliesItsOwnAllowList(t *testing.T) {
	p := newPair(t, false, func(id uint64, c *relay.Config) {
		if id == 1 {
			c.Server.Allow = []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}
		}
	})
	p.leader.dial().ends("") // without a route
	p.elect()
	p.leader.dial().ends("")
	p.follower.dial().ask("role\r\n", follower)
}

func TestConnectionLimits(t *testing.T) {
	t.Parallel()
	for name, limit := range map[string]func(id uint64, c *relay.Config){
		"follower":         func(id uint64, c *relay.Config) { c.Server.MaxConns = []int{1: 100, 2: 1}[id] },
		"follower address": func(id uint64, c *relay.Config) { c.Server.MaxConnsPerAddr = []int{1: 100, 2: 1}[id] },
		"leader":           func(id uint64, c *relay.Config) { c.Server.MaxConns = []int{1: 1, 2: 100}[id] },
		"leader address":   func(id uint64, c *relay.Config) { c.Server.MaxConnsPerAddr = []int{1: 1, 2: 100}[id] },
	} {
		t.Run(name, func(t *testing.T) {
			p := newPair(t, false, limit)
			p.elect()
			first := p.follower.dial().ask("mn\r\n", "MN\r\n")
			p.follower.dial().ends(manyConns)
			first.Close()
			awaitPlace(p)
		})
	}
}

func TestOnlyRelayedConnectionsTakeTwoDescriptors(t *testing.T) {
	const descriptors = 3
	p := newPair(t, false, func(_ uint64, c *relay.Config) {
		c.Server.Gate = admission.NewGate(admission.Limits{MaxConns: descriptors, Descriptors: descriptors}, admission.NewBudget(0))
	})
	p.elect()
	relayed := p.follower.dial().ask("mn\r\n", "MN\r\n")
	refused := p.follower.dial().ask("mn\r\n", manyConns)
	refused.Close()
	relayed.Close()
	gate := p.follower.config.Server.Gate
	testutil.Eventually(t, "both connections have left", func() bool { return gate.Conns() == 0 })

	p.follower.lead() // as after an upgrade of the format
	for range descriptors {
		p.follower.dial().ask("mn\r\n", "MN\r\n")
	}
}

func TestClientsThatWaitForALeaderLeaveDescriptorsToRelay(t *testing.T) {
	const descriptors = 2
	p := newPair(t, false, func(_ uint64, c *relay.Config) {
		c.Server.Gate = admission.NewGate(admission.Limits{MaxConns: descriptors, Descriptors: descriptors}, admission.NewBudget(0))
	})
	first := p.follower.dial()
	gate := p.follower.config.Server.Gate
	testutil.Eventually(t, "the first client waits", func() bool { return gate.Conns() == 1 })
	p.follower.dial().ask("mn\r\n", manyConns)
	p.elect()
	first.ask("mn\r\n", "MN\r\n")
}

// awaitPlace connects to the follower until it is served.
func awaitPlace(p *pair) {
	p.t.Helper()
	testutil.Eventually(p.t, "there is a place", func() bool {
		time.Sleep(20 * time.Millisecond)
		c := p.follower.dial()
		defer c.Close()
		return c.until("role\r\n", "") == follower
	})
}

func TestWaitingAndSilentConnectionsAreBounded(t *testing.T) {
	p := newPair(t, false, func(id uint64, c *relay.Config) { c.Server.MaxConns = []int{1: 100, 2: 2}[id] })
	active, silent := p.follower.dial().ask("mn\r\n", ""), p.follower.dial()
	p.follower.dial().ends(manyConns)
	p.elect()
	awaitPlace(p)
	silent.ends("")
	active.ask("mn\r\n", "MN\r\nMN\r\n")
}

// The leader checks the password of a relayed client, so one without users would let anyone in.
func TestLeaderWithoutUsersRefusesClientsThatMustLogIn(t *testing.T) {
	ca := certs.NewCA(t)
	own := ca.Issue("server")
	p := newPair(t, false, func(id uint64, c *relay.Config) {
		files := auth.Files{TLSCert: own.CertFile, TLSKey: own.KeyFile, TLSClientCA: ca.CertFile}
		var policy auth.TLSPolicy
		if id != 1 {
			files.AuthFile, policy.Mode = authtest.File(t, "app - read"), auth.OptionalCert
		}
		var err error
		c.Server.Guard, err = auth.LoadWith(files, policy)
		must(t, err)
	})
	p.elect()
	p.follower.dialTLS(ca.Client()).ask("set k 0 0 1\r\nv\r\n", wire.ErrUnauthenticated+"\r\n").ends("")
	p.follower.dialTLS(ca.Client(ca.Issue("app"))).ask("get k\r\n", "END\r\n")
}

func TestLeaderRefusesClientsWithoutTheCertificateItRequires(t *testing.T) {
	ca := certs.NewCA(t)
	own := ca.Issue("server")
	p := newPair(t, false, func(id uint64, c *relay.Config) {
		if id == 1 {
			var err error
			c.Server.Guard, err = auth.Load(auth.Files{TLSCert: own.CertFile, TLSKey: own.KeyFile, TLSClientCA: ca.CertFile})
			must(t, err)
		}
	})
	p.elect()
	p.follower.dial().ask("set k 0 0 1\r\nv\r\n", wire.ErrUnauthenticated+"\r\n").ends("")
	p.leader.dialTLS(ca.Client(ca.Issue("app"))).ask("get k\r\n", "END\r\n")
}
