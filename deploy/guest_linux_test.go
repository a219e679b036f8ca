//go:build integration

package main

import (
	"archive/zip"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// TestGuest runs the package and the bundles under a real systemd. Each subtest has a new machine.
func TestGuest(t *testing.T) {
	r, err := configure("..", []string{"-version=1.2.3", "-targets=linux/amd64", "-out", t.TempDir()}, io.Discard)
	must(t, err)
	must(t, r.build(io.Discard))
	addReleasedBundles(t, r.out)
	for _, c := range []struct {
		name string
		test func(*testing.T, *guest)
	}{
		{"package", testPackage},
		{"single server", testSingleServer},
		{"empty node", testEmptyNode},
		{"proxy", testProxy},
		{"from HAProxy", testFromHAProxy},
		{"removal", testRemoval},
		{"purge", testPurge},
		{"groups", testGroups},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := bootGuest(t, r.out)
			g.run(t, "install the package", "dpkg --install *.deb; expect weensydb ActiveState active")
			c.test(t, g)
		})
	}
}

// addReleasedBundles writes a description with its secrets and its bundles of 0.6.0 to dir/released.
func addReleasedBundles(t *testing.T, dir string) {
	fixtures, err := zip.OpenReader("../test/compat/testdata/6a2167a0.zip")
	must(t, err)
	defer fixtures.Close()
	released, err := fs.Sub(fixtures, "setup")
	must(t, err)
	must(t, os.CopyFS(filepath.Join(dir, "released"), released))
}

// crash returns a script that crashes a service, and waits for its restart. SIGABRT becomes a Go panic.
// The kernel's handler of core dumps, which a limit of 0 does not stop, must not run.
func crash(unit string) string {
	return "unit=" + unit + `
		echo '|/usr/bin/touch /run/core' >/proc/sys/kernel/core_pattern
		refused logged $unit '^panic: '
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

// limitMemory is a script that puts the server under a cgroup limit.
const limitMemory = `
	mkdir -p /etc/systemd/system/weensydb.service.d
	printf '[Service]\nMemoryMax=128M\n' >/etc/systemd/system/weensydb.service.d/memory.conf
	systemctl daemon-reload
	systemctl restart weensydb
`

// fill is a script that writes until the server refuses, and takes a snapshot while clients write.
const fill = `
	server=$(property weensydb MainPID)
	load="weensydb bench --keys 18000 --value-size 4Ki --reads 0 --connections 8 --pipeline 16"
	refused $load --fill 2>&1 | grep -E 'out of memory|quota'
	$load --no-fill --keys 4000 --time 5s >load.out 2>&1 &
	weensydb snapshot
	wait $! || grep -E 'out of memory|quota' load.out
	cd /sys/fs/cgroup/system.slice/weensydb.service
	grep -x $((128 << 20)) memory.max
	grep -x 'oom_kill 0' memory.events
	anonymous=$(sed -n 's/^anon //p' memory.stat)
	((anonymous > 32 << 20)) || fail "the full server uses only $anonymous bytes"
	expect weensydb MainPID $server
`

const readGreeting = `test "$(weensydb get greeting)" = hello`

func testPackage(t *testing.T, g *guest) {
	const client = "export WEENSYDB_SERVER=127.0.0.1:6162\n"
	g.run(t, "serve", client+"weensydb set greeting hello")
	g.run(t, "wait for a late disk", client+lateDisk("/var/lib/private/weensydb")+readGreeting)
	g.run(t, "fill the default memory", client+limitMemory+fill)
	g.run(t, "restart after a panic", client+crash("weensydb")+readGreeting)
	g.run(t, "stay down after a configuration error", `
		echo 'unknown = true' >>/etc/weensydb/weensydb.toml
		refused systemctl restart weensydb
		expect weensydb ExecMainStatus 2
		expect weensydb SubState failed`)
}

// installBundle returns a script that installs the guest's bundle, given the rest of its description.
func installBundle(description string) string {
	return `
		echo 'memory = "64MiB"
			admin = "db1"
			` + description + `' >cluster.toml
		weensydb setup generate .
		weensydb setup install --new-database - <bundles/db1
	`
}

const singleServer = `shards = [["db1"]]
	apps.shop = {machines = ["db1"], port = 11212}`

func testSingleServer(t *testing.T, g *guest) {
	const admin = ". /etc/profile.d/weensydb.sh\n"
	const readThroughProxy = `
		await weensydb ping --server 127.0.0.1:11212
		test "$(weensydb get greeting --server 127.0.0.1:11212)" = hello
	`
	g.run(t, "remove HAProxy", "systemctl disable --now haproxy; rm /usr/sbin/haproxy")
	g.run(t, "install the bundle", limitMemory+installBundle(singleServer))
	g.run(t, "serve", admin+"weensydb set greeting hello")
	g.run(t, "serve through the proxy", readThroughProxy)
	g.run(t, "store a base", "await logged weensydb-archive 'stored a base'")
	g.run(t, "keep the secrets", keepSecrets)
	g.run(t, "renew the certificates", renew+readThroughProxy)
	g.run(t, "report a needed restart", admin+`
		echo 'settings.idle-timeout = "1d"' >>cluster.toml
		weensydb setup generate .
		weensydb setup install bundles/db1 | grep 'restart needed for idle-timeout'
		weensydb setup install bundles/db1 | grep 'restart needed for idle-timeout'
		systemctl restart weensydb
		test "$(weensydb setup install bundles/db1)" = 'db1: up to date'`)
	g.run(t, "wait for a lost disk", `
		systemctl stop weensydb
		mv /var/lib/weensydb/data /var/lib/weensydb/away
		refused systemctl start weensydb
		await logged weensydb 'data has no database'
		mv -T /var/lib/weensydb/away /var/lib/weensydb/data`+readThroughProxy)
	g.run(t, "restart the archiver after a panic", crash("weensydb-archive"))
	g.run(t, "run the timers' services", admin+`
		systemctl is-active weensydb-backup.timer
		systemctl is-active weensydb-verify.timer
		systemctl start weensydb-backup.service
		weensydb inspect --records /var/backups/weensydb/*.backup | grep greeting
		systemctl start weensydb-verify.service`)
	g.run(t, "wait for a late disk", admin+lateDisk("/var/lib/private/weensydb/data")+readGreeting)
	g.run(t, "miss a backup", `
		rm /var/backups/weensydb/*.backup
		touch --date '2 days ago' /var/lib/systemd/timers/stamp-weensydb-backup.timer`)
	g.reboot(t)
	g.run(t, "catch up on the backup", "await eval 'ls /var/backups/weensydb/*.backup'")
	g.run(t, "serve after a reboot", readThroughProxy)
	g.run(t, "archive after a reboot", admin+`
		weensydb set rebooted yes
		archived() {
			rm -f restored
			weensydb archive restore /var/lib/weensydb-archive restored --latest &&
				weensydb inspect --records restored | grep rebooted
		}
		await archived`)
	g.run(t, "fill the quota", admin+fill)
	g.run(t, "restart after a panic", admin+crash("weensydb")+readGreeting)
}

// keepSecrets is a script in which another user looks for private keys and for data.
const keepSecrets = `
	as_nobody() { setpriv --reuid nobody --regid nogroup --clear-groups "$@"; }
	as_nobody test -r /etc/weensydb/ca.crt
	keys=$(grep -rl 'PRIVATE KEY' /etc/weensydb /etc/prometheus)
	for file in $keys /etc/weensydb/{archive.env,users} /var/lib/weensydb{,-archive}/; do
		test -e $file
		refused as_nobody test -r $file
	done
	refused as_nobody weensydb get greeting --server db1:6162 --tls-ca /etc/weensydb/ca.crt
`

// renew is a script that installs new certificates twice, while a client of the proxy stays connected.
const renew = `
	exec 3<>/dev/tcp/127.0.0.1/11212
	store() {
		printf 'set open 0 0 1\r\nx\r\n' >&3
		read -r -t 120 reply <&3
		[[ $reply = STORED* ]] || fail "the open connection got: $reply"
	}
	store
	server=$(property weensydb MainPID)
	proxy=$(property weensydb-proxy MainPID)
	cp /etc/weensydb/apps/shop.pem old.pem
	weensydb setup generate --renew .
	weensydb setup install bundles/db1
	refused cmp -s old.pem /etc/weensydb/apps/shop.pem
	await logged weensydb-proxy 'reloaded the configuration'
	weensydb setup install bundles/db1
	store
	expect weensydb MainPID $server
	expect weensydb-proxy MainPID $proxy
	await has weensydb-proxy ActiveState active
	await has weensydb-archive Job ''
	await eval '(: </dev/tcp/127.0.0.1/6165)' # the new archiver serves its metrics
`

// testEmptyNode has one node of three. The names of the others do not resolve.
func testEmptyNode(t *testing.T, g *guest) {
	g.run(t, "install the bundle", installBundle(`shards = [["db1", "db2", "db3"]]
		apps.shop = {machines = ["db1"], port = 11212}`))
	g.run(t, "wait for the cluster", `
		await has weensydb StatusText '*db2*'
		expect weensydb ActiveState activating
		server=$(property weensydb MainPID)
		weensydb setup install bundles/db1
		expect weensydb MainPID $server`)
	g.run(t, "run the proxy without any node", `
		expect weensydb-proxy ActiveState active
		sed -i s/db1/db0/ /etc/weensydb/proxy.toml
		systemctl restart weensydb-proxy`)
	g.run(t, "refuse to reload a bad file", `
		echo 'unknown = true' >>/etc/weensydb/proxy.toml
		refused systemctl reload weensydb-proxy
		expect weensydb-proxy ActiveState active`)
}

// testFromHAProxy makes the guest an application's machine of 0.6.0, and then installs a new bundle.
func testFromHAProxy(t *testing.T, g *guest) {
	const prepare = `
		cd released
		programs() { for pid in $(</sys/fs/cgroup/system.slice/weensydb-proxy.service/cgroup.procs); do
			cat /proc/$pid/comm
		done | uniq; }
	`
	g.run(t, "install the bundle of 0.6.0", prepare+`
		mkdir old # this release installs its files only under the current format number
		tar -C old -xf bundles/app
		sed -i 's/"format": 1/"format": 2/' old/etc/weensydb/bundle.json
		printf %.64s "$(sha256sum <old/etc/weensydb/bundle.json)" >old/bundle.sha256
		tar -tf bundles/app | tar -C old -cf relabeled -T -
		weensydb setup install --machine app relabeled
		test "$(programs)" = haproxy`)
	g.run(t, "install a new bundle", prepare+`
		weensydb setup generate .
		weensydb setup install bundles/app
		test "$(programs)" = weensydb
		test ! -e /etc/weensydb/haproxy.cfg
		expect weensydb-proxy ActiveState active
		: </dev/tcp/127.0.0.1/11212`)
}
