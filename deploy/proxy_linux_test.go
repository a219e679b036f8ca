//go:build integration

package main

import "testing"

// proxyFunctions are available to the scripts of testProxy. undisturbed runs a command that restarts the proxy, while
// one client stays connected and others keep connecting.
const proxyFunctions = `
	ask() { printf 'mg missing\r\n' >&$1; read -r -t 120 reply <&$1; [[ $reply = EN* ]]; }
	visit() { ask 4; } 4<>/dev/tcp/127.0.0.1/${1:-11212}
	undisturbed() {
		local old=$(property weensydb-proxy MainPID)
		exec 3<>/dev/tcp/127.0.0.1/11212
		ask 3
		rm -f finished
		until test -e finished; do visit || fail 'a new client has failed'; sleep 0.05; done &
		"$@"
		touch finished
		wait $!
		ask 3
		refused has weensydb-proxy MainPID $old
	}
	apply() { weensydb setup generate .; weensydb setup install "$@" bundles/db1; }
`

func testProxy(t *testing.T, g *guest) {
	g.run(t, "install the bundle", installBundle(singleServer))
	run := func(step, script string) { g.run(t, step, proxyFunctions+script) }
	run("serve the metrics", "test -S /run/weensydb-proxy/http")
	run("restart", `
		undisturbed systemctl restart weensydb-proxy
		expect weensydb-proxy NFileDescriptorStore 0`)
	run("upgrade", `
		# In the emulator, the restart of the server can outlast the default timeout.
		sed -i '1i timeout = "100s"' /etc/weensydb/proxy.toml
		systemctl restart weensydb-proxy
		undisturbed dpkg --install *.deb
		sed -i 1d /etc/weensydb/proxy.toml`)
	run("restart with a full store", `
		ulimit -n 2000
		for i in {1..1030}; do exec {last}<>/dev/tcp/127.0.0.1/11212; done
		ask $last
		systemctl restart weensydb-proxy
		await logged weensydb-proxy 'took over.*clients=1024'`)
	run("add an application", `
		echo 'apps.blog = {machines = ["db1"], port = 11213}' >>cluster.toml
		undisturbed apply
		expect weensydb-proxy-127.0.0.1_11213.socket ActiveState active
		visit 11213`)
	run("move its port to a wildcard", `
		sed -i 's/port = 11213/&, listen = "0.0.0.0"/' cluster.toml
		undisturbed apply
		expect weensydb-proxy-0.0.0.0_11213.socket ActiveState active
		visit 11213`)
	run("remove it", `
		sed -i /blog/d cluster.toml
		undisturbed apply
		refused visit 11213`)
	run("refuse nobody after a crash", `
		kill -KILL "$(property weensydb-proxy MainPID)"
		await has weensydb-proxy SubState '[ar]*'
		visit`)
	run("stop", `
		systemctl stop weensydb-proxy
		await has weensydb-proxy-127.0.0.1_11212.socket ActiveState inactive
		refused visit`)
	run("replace a unit without sockets, as of 0.7.0", `
		sed -i '/^Sockets=/d; /FDSTORE/d' /etc/systemd/system/weensydb-proxy.service
		rm /etc/systemd/system/weensydb-proxy-*.socket
		systemctl daemon-reload
		systemctl start weensydb-proxy
		proxy=$(property weensydb-proxy MainPID)
		dpkg --install *.deb
		expect weensydb-proxy MainPID $proxy
		apply --replace
		undisturbed systemctl restart weensydb-proxy`)
}
