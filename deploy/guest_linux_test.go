//go:build integration

package main

import (
	"io"
	"testing"
)

// TestGuest runs the package and the bundles under a real systemd. Each subtest has a new machine.
func TestGuest(t *testing.T) {
	r, err := configure("..", []string{"-version=1.2.3", "-targets=linux/amd64", "-out", t.TempDir()}, io.Discard)
	must(t, err)
	must(t, r.build(io.Discard))
	for _, c := range []struct {
		name string
		test func(*testing.T, *guest)
	}{
		{"package", testPackage},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			g := bootGuest(t, r.out)
			g.run(t, "install the package", "dpkg --install *.deb; expect weensydb ActiveState active")
			c.test(t, g)
		})
	}
}

// crash returns a script that crashes a service, and waits for its restart. SIGABRT becomes a Go panic.
// The kernel's handler of core dumps, which a limit of 0 does not stop, must not run.
func crash(unit string) string {
	return "unit=" + unit + `
		echo '|/usr/bin/touch /run/core' >/proc/sys/kernel/core_pattern
		restarts=$(property $unit NRestarts)
		kill -ABRT "$(property $unit MainPID)"
		await has $unit NRestarts $((restarts + 1))
		await has $unit SubState running
		await logged $unit '^panic: '
		await logged $unit 'code=killed, status=6/ABRT'
		test ! -e /run/core
	`
}

// lateDisk returns a script that moves the data to a disk at place, and attaches it after the service's start.
func lateDisk(place string) string {
	return "place=" + place + " disk=" + spareDisk + `
		systemctl stop weensydb
		mkfs.ext4 -q -d $place $disk
		chown_root="set_inode_field / uid $(stat -c %u $place)"
		debugfs -w -R "$chown_root" $disk
		find $place -mindepth 1 -delete
		echo "LABEL=data $place ext4 nofail,x-systemd.device-timeout=1h" >>/etc/fstab
		systemctl daemon-reload
		systemctl start --no-block weensydb
		await eval 'systemctl list-jobs | grep "label-data.device *start *running"'
		expect weensydb ActiveState inactive
		e2label $disk data
		await has weensydb ActiveState active
		mountpoint $place
	`
}

func testPackage(t *testing.T, g *guest) {
	const client = "export WEENSYDB_SERVER=127.0.0.1:6162 WEENSYDB_TIMEOUT=2m\n"
	const readBack = `test "$(weensydb get greeting)" = hello`
	g.run(t, "serve", client+"weensydb set greeting hello")
	g.run(t, "restart after a panic", client+crash("weensydb")+readBack)
	g.run(t, "wait for a late disk", client+lateDisk("/var/lib/private/weensydb")+readBack)
	g.run(t, "stay down after a configuration error", `
		echo 'unknown = true' >>/etc/weensydb/weensydb.toml
		refused systemctl restart weensydb
		expect weensydb ExecMainStatus 2
		expect weensydb SubState failed`)
}
