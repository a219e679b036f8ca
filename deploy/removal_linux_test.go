//go:build integration

package main

import "testing"

// unitFunctions are available to the scripts of this file.
const unitFunctions = `
	units=$(echo weensydb{,-archive,-proxy}.service weensydb-{backup,verify}.timer weensydb-proxy-127.0.0.1_11212.socket)
	stopped() { for unit in $units weensydb-{backup,verify}.service; do expect $unit ActiveState inactive; done; }
	serving() {
		for unit in $units; do await has $unit ActiveState active; done
		await eval 'test "$(weensydb get greeting --server 127.0.0.1:11212)" = hello'
	}
`

// installAllRoles gives the guest a server with data, an archiver, the timers and a proxy.
func installAllRoles(t *testing.T, g *guest) {
	g.run(t, "install the bundle", installBundle(singleServer)+unitFunctions+`
		(. /etc/profile.d/weensydb.sh; weensydb set greeting hello)
		serving`)
}

func testRemoval(t *testing.T, g *guest) {
	installAllRoles(t, g)
	g.run(t, "change the time of a running timer", `
		sed -i s/^OnCalendar=.*/OnCalendar=03:00/ /etc/systemd/system/weensydb-backup.timer
		systemctl daemon-reload
		systemctl restart weensydb-backup.timer
		expect weensydb-backup.timer NextElapseUSecRealtime '*03:00:00*'
		weensydb setup install --replace bundles/db1
		expect weensydb-backup.timer NextElapseUSecRealtime '*04:00:00*'`)
	g.run(t, "remove", unitFunctions+"dpkg --remove weensydb; stopped")
	g.run(t, "install again", unitFunctions+"dpkg --install *.deb; serving")
	g.run(t, "leave a disabled unit alone", `
		systemctl disable --now weensydb-verify.timer
		dpkg --remove weensydb
		dpkg --install *.deb
		expect weensydb-verify.timer ActiveState inactive
		systemctl enable --now weensydb-verify.timer
		dpkg --remove weensydb`)
	g.reboot(t)
	g.run(t, "stay down after a reboot", unitFunctions+"stopped; expect weensydb-proxy NRestarts 0")
	g.run(t, "install after the reboot", unitFunctions+"dpkg --install *.deb; serving")
}

func testPurge(t *testing.T, g *guest) {
	installAllRoles(t, g)
	g.run(t, "purge", unitFunctions+`
		systemctl start weensydb-backup.service
		sha256sum /etc/weensydb/{*.pem,apps/*,ca.crt} /var/backups/weensydb/*.backup >kept.sums
		echo '# by hand' >/etc/systemd/system/weensydb.service.d/own.conf
		dpkg --purge weensydb
		stopped
		for unit in $units; do expect $unit LoadState not-found; done
		left=$(find /etc/systemd /etc/profile.d /var/lib/systemd/timers -path '*weensydb*' ! -type d)
		test "$left" = /etc/systemd/system/weensydb.service.d/own.conf || fail "these files remain: $left"
		sha256sum --check --quiet kept.sums
		test -n "$(ls /var/lib/weensydb-archive/)"`)
	g.run(t, "install the same bundle", unitFunctions+`
		dpkg --install *.deb
		weensydb setup install bundles/db1 | tee install.out
		grep -q 'restart needed' install.out
		systemctl restart weensydb
		serving
		test "$(weensydb setup install bundles/db1)" = 'db1: up to date'`)
}
