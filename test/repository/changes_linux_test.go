//go:build integration

package repository

import (
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// These procedures change the machines of a description. Each requires that no acknowledged write is lost, and that
// 'setup check' fails in the middle. The pages themselves end with a check that passes.

// moveSingleServer moves it from db1 to db2.
func moveSingleServer(s *site) {
	blocks := blocksOf(section(manualPage("maintenance"), "Move a single server"))
	s.run("db2", "systemctl start weensydb") // as the package does
	s.withoutLostWrites(func() {
		s.playBlocks(blocks[:1])
		s.wantDifference("db1.example.com: The node does not answer: ...")
		s.playBlocks(blocks[1:2])
		s.run("ops", "! weensydb setup generate .", "weensydb: ...--moved-or-lost db1.example.com", "...nothing was changed")
		s.playBlocks(blocks[2:])
	})
	s.run("app", "weensydb get greeting"+viaProxy, "hello")
	s.run("db1", "rm -r /var/lib/weensydb/data")
}

// growSingleServer begins with the server on db2.
func growSingleServer(s *site) {
	const heading = "Grow a single server into a cluster"
	onDB2 := strings.NewReplacer("db1", "db2", "db2", "db1")
	blocks := blocksOf(onDB2.Replace(smallSizes.Replace(section(manualPage("maintenance"), heading))))
	s.withoutLostWrites(func() {
		s.playBlocks(blocks[:2])
		s.wantDifference("The bundles do not have the latest changes...", "  weensydb setup generate .")
		s.playBlocks(blocks[2:])
	})
	s.run("app", "weensydb get greeting"+viaProxy, "hello")
}

// TestChanges takes the cluster of the guide through the changes of its later life.
func TestChanges(t *testing.T) {
	t.Parallel()
	testutil.NeedTools(t, "jq")
	s := newSite(t, append([]string{"db7", "app", "ops"}, sixNodes...)...)
	s.describe("")
	s.install()
	s.run("ops", useProfile+" && weensydb cluster create", "...", "created cluster ...")
	s.run("ops", "seq -f 'set key:%g a' 100 | weensydb txn", "...")
	s.apply()
	steps := []func(*site){replaceMachine, removeShard, loseAdminMachine, replaceSecrets}
	for _, step := range steps {
		step(s)
		s.run("app", "weensydb keys key:"+viaProxy+" | wc -l", "100")
	}
}

const lostMachineHeading = "### A lost machine"

// replaceMachine puts db7 in the place of db5.
func replaceMachine(s *site) {
	_, procedure, _ := strings.Cut(situation("A disk died"), lostMachineHeading)
	id := strings.TrimSpace(s.output("ops", "weensydb cluster status | awk '$3 ~ /^db5/ { print $2 }'"))
	blocks := blocksOf(strings.NewReplacer("remove 2", "remove "+id, "node 2", "node "+id).Replace(procedure))
	s.withoutLostWrites(func() {
		s.loseDisks("db5")
		s.wantDifference("not checked (no answer): db5.example.com")
		s.playBlocks(blocks[:1])
		s.install()
		s.wantDifference("db5.example.com: The description does not have node "+id+" of shard 1.",
			"  weensydb cluster remove "+id+" --shard 1")
		s.playBlocks(blocks[1:2])
	})
}

func removeShard(s *site) {
	blocks := blocksOf(strings.ReplaceAll(section(manualPage("maintenance"), "Remove a shard"), "db5", "db7"))
	s.withoutLostWrites(func() {
		s.playBlocks(blocks[:2])
		s.wantDifference("the description no longer has the data of shard 1, ...")
		s.playBlocks(blocks[2:])
		s.wantDifference("db1.example.com: The machine differs from its bundle in: settings.")
		s.apply()
	})
}

// loseAdminMachine also tries a copy from before an application lost its right to write.
func loseAdminMachine(s *site) {
	save := func(name string) {
		s.run("ops", "mkdir $machine/"+name+" && cp -R cluster.toml secrets $machine/"+name)
	}
	s.edit("ops", "cluster.toml", `+reports = {rights = "read,write"}`)
	s.apply()
	save("old")
	s.run("ops", "sed -i 's/read,write/read/' cluster.toml")
	s.apply()
	save("copy")
	s.withoutFailedWrites(func() {
		s.run("ops", "for u in archive backup.timer verify.timer; do systemctl disable --now weensydb-$u; done")
		s.run("ops", "rm -r $machine/root/* /etc/weensydb/* /etc/profile.d/* /etc/systemd/system/* /var/lib/weensydb-archive/*")
		s.run("ops", "cp $source/deploy/debian/weensydb.toml $source/deploy/debian/archive.env /etc/weensydb")

		generate, installAndCheck := applyCommands()
		s.run("ops", "cp -R $machine/old/* . && "+generate, "changed bundles: ...")
		s.run("ops", "! { "+installAndCheck+"; }", "app.example.com: up to date",
			"weensydb: db1.example.com: the bundle comes from an older copy of the description, ...",
			"weensydb: db1.example.com: it would have widened the rights of reports from read on all keys to ...",
			"weensydb: db1.example.com: nothing was changed")

		s.run("ops", "rm -r $machine/root/* && cp -R $machine/copy/* . && "+generate, "changed bundles: ...")
		s.wantDifference("ops.example.com: The machine differs from its bundle in: ...")
		s.apply()
	})
	s.run("ops", useProfile+" && systemctl start weensydb-backup")
	s.run("ops", "weensydb verify /var/backups/weensydb/*.backup", "whole: ...")
	awaitArchive(s, "archived")
}

// replaceSecrets first adds an application with a password. The cluster has only its first shard.
func replaceSecrets(s *site) {
	const viaShopsProxy = " --server 127.0.0.1:11213"
	const asShop = "env -i PATH=$PATH weensydb get key:1 --server db2.example.com:11211 --tls-ca /etc/weensydb/ca.crt " +
		"--user shop --password-file "
	s.edit("ops", "cluster.toml", `+shop = {machines = ["app.example.com"], port = 11213, password = true}`)
	s.install()
	s.wantDifference("db3.example.com: The server needs a restart for tls-cert-optional.")
	s.run("ops", "weensydb setup check . --json | jq -r '.differences[].command // empty' | sh -e", "...")
	s.await("ops", "weensydb setup check . --json | jq -c '[.agrees, .differences, .unchecked[].machine]'",
		`[true,[],"app.example.com"]`)
	s.await("app", "weensydb get key:1"+viaShopsProxy, "a")
	s.run("ops", "cp -R secrets $machine/leaked && "+asShop+"secrets/users/shop.password", "a")

	procedure := strings.Replace(section(manualPage("setup"), "Replace the secrets"), "1 2 3 4 5 6", "1 2 3", 1)
	if commands := consoleSteps(blocksOf(procedure)[0].lines[1:]); len(commands) > 8 {
		s.t.Errorf("the procedure has %d command lines", len(commands))
	}
	before, restarts, _ := strings.Cut(procedure, "\n$ for n in")
	s.withoutFailedWrites(func() {
		s.play(before)
		s.wantDifference("db1.example.com: The server needs a restart for tls-client-ca.")
		s.play("```console\n# on ops\n$ for n in" + restarts)
	})
	s.run("app", "weensydb get key:1"+viaShopsProxy, "a")
	s.run("ops", asShop+"secrets/users/shop.password", "a")
	s.run("ops", "! "+asShop+"$machine/leaked/users/shop.password", "weensydb: ...")
	s.run("ops", "! weensydb get key:1 --tls-cert $machine/leaked/users/admin.pem",
		"weensydb: ...unknown certificate authority...")
	s.run("ops", "! weensydb cluster status --cluster-key $machine/leaked/cluster.key",
		"...", "...wrong cluster key...", "...")
	s.run("ops", "! grep -rlF -e \"$(sed -n 3p $machine/leaked/ca.key)\" secrets")
	awaitArchive(s, "rotated")
}
