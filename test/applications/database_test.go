//go:build integration && linux

package applications

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/testutil/clitest"
)

const nodesPerShard = 3

// A database is a single server or a cluster, with TLS and users. Each node has a network namespace, whose
// host name and link are named like the node.
type database struct {
	t      *testing.T
	nodes  []*daemon
	proxy  *daemon
	ca     *certs.CA
	key    *transport.Key // nil for a single server
	web    http.Client
	status admin.Status // as of the last settle
}

// startDatabase starts a single server if shards is 0. All nodes get the flags.
func startDatabase(t *testing.T, shards int, flags ...string) *database {
	db := &database{t: t, ca: certs.NewCA(t)}
	config := db.ca.Client(db.ca.Issue("app"))
	config.ServerName = ""
	db.web = http.Client{Timeout: testutil.Timeout, Transport: &http.Transport{TLSClientConfig: config}}
	names := createHosts(t, max(1, shards*nodesPerShard))
	users := authtest.File(t, "app - read,write")
	for _, name := range names {
		own := db.ca.IssueFor(name)
		words := []string{
			"nsenter", "--net=/run/netns/" + name, os.Args[0], "serve", "--dir", "data", "--memory", "32M",
			"--weensy=", "--memcache", ":11211", "--http", ":6163", "--auth-file", users,
			"--tls-cert", own.CertFile, "--tls-key", own.KeyFile, "--tls-client-ca", db.ca.CertFile,
		}
		db.nodes = append(db.nodes, newDaemon(t, name, append(words, flags...)...))
	}
	if shards > 0 {
		db.configureCluster()
	}
	for _, n := range db.nodes {
		n.start()
	}
	db.settle()
	return db
}

// createHosts connects n network namespaces to the test's own by a bridge, and returns their names.
func createHosts(t *testing.T, n int) (names []string) {
	run(t, "ip link add switch up type bridge")
	run(t, "ip address add 192.0.2.254/24 dev switch")
	hosts := "127.0.0.1 localhost\n"
	for i := 1; i <= n; i++ {
		name := fmt.Sprint("db", i)
		run(t, "ip netns add %s", name)
		run(t, "ip link add %s up master switch type veth peer name eth0 netns %[1]s", name)
		run(t, "nsenter --net=/run/netns/%s ip address add 192.0.2.%d/24 dev eth0", name, i)
		run(t, "nsenter --net=/run/netns/%s ip link set eth0 up", name)
		run(t, "nsenter --net=/run/netns/%s ip link set lo up", name)
		hosts += fmt.Sprintf("192.0.2.%d %s\n", i, name)
		names = append(names, name)
	}
	run(t, "mount --bind %s /etc/hosts", testutil.TempFile(t, hosts))
	return names
}

func (db *database) configureCluster() {
	keyFile := filepath.Join(db.t.TempDir(), "key")
	var err error
	db.key, err = transport.CreateKey(keyFile)
	testutil.Must(db.t, err)
	founders := addresses(db.nodes[:nodesPerShard], 6164)
	for i, n := range db.nodes {
		n.words = append(n.words, "--cluster", ":6164", "--advertise", n.name+":6164", "--cluster-key", keyFile,
			"--join", founders)
		if i < nodesPerShard {
			n.words = append(n.words, "--bootstrap", fmt.Sprint(nodesPerShard))
		} else {
			n.words = append(n.words, "--shard", fmt.Sprint(i/nodesPerShard), "--enable-shards")
		}
	}
}

// addresses returns a list for a flag.
func addresses(nodes []*daemon, port int) string {
	var all []string
	for _, n := range nodes {
		all = append(all, fmt.Sprintf("%s:%d", n.name, port))
	}
	return strings.Join(all, ",")
}

func (db *database) isReady(url string) bool {
	response, err := db.web.Get(url + "/readyz")
	if err != nil {
		return false
	}
	response.Body.Close()
	return response.StatusCode == http.StatusOK
}

// settle waits until every node is ready, and in a cluster is a voter of a shard with a leader and its share of slots.
func (db *database) settle() {
	db.t.Helper()
	for _, n := range db.nodes {
		await(db.t, n.name+" is ready", func() bool { return db.isReady("https://" + n.name + ":6163") })
	}
	if db.key == nil {
		return
	}
	operator := admin.Client{Addr: addresses(db.nodes[:1], 6164), Key: db.key}
	isPending := func(s admin.NodeStatus) bool { return !s.Voter || !s.Ready || s.Changing }
	await(db.t, "a healthy cluster", func() bool {
		db.status, _ = operator.Status(db.t.Context()) // it is empty after an error
		if len(db.status.Nodes) != len(db.nodes) || slices.ContainsFunc(db.status.Nodes, isPending) {
			return false
		}
		shards := len(db.nodes) / nodesPerShard
		return len(db.leaders()) == shards && (shards == 1 || db.status.Balanced())
	})
}

// leaders returns the leader of each shard, as of the last settle.
func (db *database) leaders() (found []*daemon) {
	for _, n := range db.nodes {
		leads := func(s admin.NodeStatus) bool { return s.Address == n.name+":6164" && s.Leader == s.ID }
		if slices.ContainsFunc(db.status.Nodes, leads) {
			found = append(found, n)
		}
	}
	return found
}

// The proxy's address for the applications, which is that of the manual, and its hold time by default.
const (
	proxyAddr = "127.0.0.1:11212"
	holdTime  = 10 * time.Second
)

// startProxy runs it under systemd, as setup does, unless that is nil.
func (db *database) startProxy(systemd *clitest.Systemd) *daemon {
	own := db.ca.Issue("app")
	db.proxy = newDaemon(db.t, "the proxy", os.Args[0], "proxy", "--listen", proxyAddr,
		"--server", addresses(db.nodes, 11211), "--tls-ca", db.ca.CertFile, "--tls-cert", db.bundle(own))
	db.proxy.systemd = systemd
	db.proxy.start()
	db.awaitProxy()
	return db.proxy
}

func newSystemd(t *testing.T) *clitest.Systemd {
	systemd := clitest.NewSystemd(t, 1024)
	systemd.Listen("tcp", proxyAddr)
	return systemd
}

func (db *database) startHAProxy() *daemon {
	config := readFile(db.t, "testdata/haproxy.cfg")
	for _, n := range db.nodes {
		config += fmt.Sprintf("    server %s ipv4@%[1]s:11211 verifyhost %[1]s tcp-ut 3s\n", n.name)
	}
	proxy := newDaemon(db.t, "HAProxy", "haproxy", "-db", "-f", testutil.TempFile(db.t, config))
	proxy.env = []string{"CA=" + db.ca.CertFile, "CERTIFICATE=" + db.bundle(db.ca.Issue("app"))}
	proxy.start()
	db.awaitProxy()
	return proxy
}

// bundle returns a file with both a certificate and its key.
func (db *database) bundle(p certs.Pair) string {
	return testutil.TempFile(db.t, readFile(db.t, p.CertFile)+readFile(db.t, p.KeyFile))
}

// awaitProxy waits until a request reaches the database.
func (db *database) awaitProxy() {
	db.t.Helper()
	await(db.t, "the proxy serves", func() bool {
		conn, err := net.Dial("tcp", proxyAddr)
		if err != nil {
			return false
		}
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(testutil.Timeout))
		fmt.Fprint(conn, "get nothing\r\n") // if this fails, so does the read
		reply, _ := bufio.NewReader(conn).ReadString('\n')
		return reply == "END\r\n"
	})
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	testutil.Must(t, err)
	return string(text)
}
