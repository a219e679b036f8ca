//go:build integration

package repository

import (
	"archive/zip"
	"io/fs"
	"os"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// haproxyConnections prints both addresses of each connection from HAProxy to a node's memcached port.
const haproxyConnections = `ss -Htnp state established dport = :11211 | awk '/haproxy/ { print $3, $4 }'`

// haproxyAwaitsSlowHandshake delays a handshake, as a busy CPU does. Repeating it would add to the load.
func haproxyAwaitsSlowHandshake(s *site) {
	const nodes = " $(cat $machine/../db*/units/weensydb.pid)"
	s.await("app", haproxyConnections)
	s.run("app", "kill -s STOP"+nodes)
	s.run("app", `printf 'version\r\nquit\r\n'`+toProxy+" >reply & client=$!")
	s.await("app", haproxyConnections+" | wc -l", "1")
	connection := strings.TrimSpace(s.output("app", haproxyConnections))
	s.run("app", "sleep 2 && "+haproxyConnections, connection)
	s.run("app", "kill -s CONT"+nodes)
	s.run("app", "wait $client && cat reply", "VERSION ...")
}

// haproxyLeavesSilentNode requires that a client learns of the loss of its node. TCP alone takes 15 minutes.
func haproxyLeavesSilentNode(s *site) {
	s.await("app", haproxyConnections)
	s.write("app", "silence", `set -e
		exec 3<>/dev/tcp/127.0.0.1/11212
		printf 'version\r\n' >&3
		read -r <&3
		node=$(`+haproxyConnections+` | sed 's/.*\.\(.*\):11211/db\1/')
		ssh $node ip link set eth0 down
		printf 'version\r\n' >&3
		read -r <&3 2>/dev/null || echo closed`)
	s.run("app", "bash silence", "closed")
	s.await("app", "weensydb get greeting"+viaProxy, "hello")
}

// TestProxyReplacesHAProxy upgrades an application's machine from its bundle of 0.6.0.
func TestProxyReplacesHAProxy(t *testing.T) {
	t.Parallel()
	testutil.NeedTools(t, "haproxy", "ss")
	s := newSite(t, "db1", "app", "ops")
	fixtures, err := zip.OpenReader("test/compat/testdata/6a2167a0.zip")
	testutil.Must(t, err)
	defer fixtures.Close()
	released, err := fs.Sub(fixtures, "setup")
	testutil.Must(t, err)
	testutil.Must(t, os.CopyFS(s.locate("ops", "."), released))

	const install = "ssh app weensydb setup install - <bundles/app"
	const listener = "ss -Htlnp sport = :11212"
	s.run("ops", "! "+install, "weensydb: ...too old; run 'weensydb setup generate'...")

	// With the current format number, this release installs the files as 0.6.0 does.
	s.run("ops", `mkdir old && tar -C old -xf bundles/app && sed -i 's/"format": 1/"format": 2/' old/etc/weensydb/bundle.json`)
	s.run("ops", `printf %.64s "$(sha256sum <old/etc/weensydb/bundle.json)" >old/bundle.sha256`)
	s.run("ops", "tar -tf bundles/app | tar -C old -cf relabeled -T -")
	s.run("ops", "ssh app weensydb setup install - <relabeled", "app: installed")
	s.run("app", listener, `..."haproxy"...`)

	s.run("ops", `sed -i 's/, "db2", "db3"//; s/4G/16M/; s/1G/1M/' cluster.toml`)
	s.run("ops", "weensydb setup generate . --moved-or-lost db1,db2,db3 && ssh db1 weensydb setup install --new-database - <bundles/db1", "...")
	s.run("ops", install, "app: installed", "app: restarted weensydb-proxy.service...")
	s.run("app", listener, `..."weensydb"...`)
	s.run("app", "test ! -e /etc/weensydb/haproxy.cfg")
	s.run("app", "weensydb set shop:greeting hello"+viaProxy, "STORED")

	// Containers reach the proxy as other machines do.
	const remotely = "weensydb get shop:greeting --server app:11212"
	s.run("ops", "! "+remotely, "weensydb: ...refused...")
	s.run("ops", `sed -i 's/machines/listen = "0.0.0.0", &/' cluster.toml && weensydb setup generate .`, "...")
	s.run("ops", install, "app: installed", "app: the proxy now listens on 0.0.0.0:11212, ...",
		"app: restarted weensydb-proxy.service...")
	s.run("ops", remotely, "hello")
}
