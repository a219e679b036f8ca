//go:build integration

package main

import "testing"

// groupFunctions are available to the scripts of testGroups.
const groupFunctions = `
	# reads GROUP FILE... checks that a member of only that group can read these secrets, and no other.
	reads() {
		local group=$1 file got=
		shift
		for file in $({
			grep -rl 'PRIVATE KEY' /etc/weensydb /etc/prometheus
			ls /etc/weensydb/{archive.env,quotas,users}
		} | sort); do
			if setpriv --reuid nobody --regid nogroup --groups $group cat $file &>/dev/null; then
				got+=" ${file#/etc/weensydb/}"
			fi
		done
		test "$got" = " $*" || fail "$group reads$got, want $*"
	}
	separated() {
		reads weensydb-secrets apps/shop.pem
		reads weensydb-services backup.pem quotas server.pem users
	}
	served() { await eval "weensydb get greeting --server 127.0.0.1:$1 | grep -x hello"; }
`

// testGroups checks who can read the secrets, and moves a running server of 0.6.0 to its own group.
func testGroups(t *testing.T, g *guest) {
	g.run(t, "install the bundle", installBundle(singleServer)+groupFunctions+`
		(. /etc/profile.d/weensydb.sh; weensydb set greeting hello)
		separated`)
	g.run(t, "give an application its own group", groupFunctions+`
		echo 'apps.blog = {machines = ["db1"], port = 11213, group = "bloggers"}' >>cluster.toml
		weensydb setup generate .
		weensydb setup install bundles/db1
		reads bloggers apps/blog.pem
		separated
		served 11212
		served 11213`)
	// The released bundles are those of a cluster, whose nodes cannot start here.
	g.run(t, "return to the state of 0.6.0", groupFunctions+`
		dropin=/etc/systemd/system/weensydb.service.d/secrets.conf
		sum() { sha256sum <$dropin | cut -c-64; }
		current=$(sum)
		tar -xOf released/bundles/db1 ${dropin#/} >$dropin
		sed -i "s/$current/$(sum)/" /etc/weensydb/bundle.json
		chgrp weensydb-secrets /etc/weensydb/{server.pem,users,quotas}
		systemctl daemon-reload
		systemctl restart weensydb
		expect weensydb SupplementaryGroups weensydb-secrets`)
	g.run(t, "renew the certificates of the running server", groupFunctions+`
		server=$(property weensydb MainPID)
		reloaded() { journalctl _PID=$server --grep 'reloaded certificates' --quiet; }
		refused reloaded
		cp /etc/weensydb/server.pem old.pem
		weensydb setup generate --renew .
		weensydb setup install bundles/db1 | grep 'restart needed for the group weensydb-services'
		refused cmp -s old.pem /etc/weensydb/server.pem
		await reloaded
		weensydb setup install bundles/db1 | grep 'restart needed for the group weensydb-services'
		reads weensydb-secrets apps/shop.pem quotas server.pem users
		refused logged weensydb 'reload failed'
		expect weensydb MainPID $server
		served 11212`)
	g.run(t, "change the group at the restart", groupFunctions+`
		systemctl restart weensydb
		separated
		served 11212
		test "$(weensydb setup install bundles/db1)" = 'db1: up to date'
		separated`)
}
