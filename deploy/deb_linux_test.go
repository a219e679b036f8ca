package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// sudo stands in for the real one. It confines dpkg to the directory $ROOT; the package's
// scripts and deb-systemd-helper follow through DPKG_ROOT.
const sudo = `#!/bin/sh -e
test "$1" = dpkg
shift
exec dpkg --root="${ROOT:?}" --log="$ROOT/dpkg.log" --path-include='*' --force-not-root --force-bad-path --force-script-chrootless "$@"
`

// testDeb installs, runs, reinstalls and purges the package in a temporary root.
func testDeb(t *testing.T, dist shell) {
	testutil.NeedTools(t, "dpkg", "deb-systemd-helper")
	if dist.command("sh", "-c", `grep -q DPKG_ROOT "$(command -v deb-systemd-helper)"`).Run() != nil {
		testutil.NeedTools(t, "deb-systemd-helper with DPKG_ROOT") // an older one would change this machine
	}
	root, bin := t.TempDir(), t.TempDir()
	must(t, os.WriteFile(filepath.Join(bin, "sudo"), []byte(sudo), 0o700))
	sh := dist.with("ROOT="+root, "PATH="+bin+":"+root+"/usr/bin:"+os.Getenv("PATH"))
	inRoot := sh.in(root)
	inRoot.run(t, "mkdir -p var/lib/dpkg/info var/lib/dpkg/updates; touch var/lib/dpkg/status")
	commands := blocks(t, "From a Debian package", "console", 2)
	install, purge := commands[0], commands[1]

	sh.play(t, install)
	const enabled = "etc/systemd/system/multi-user.target.wants/weensydb.service"
	inRoot.run(t, "test -L "+enabled)
	inRoot.run(t, `cd usr/share; for f in doc/weensydb/copyright doc/weensydb/README.md doc/weensydb/docs/install.md doc/weensydb/deploy/alerts.yml \
		doc/weensydb/deploy/dashboard.json weensydb/alerts.yml weensydb/dashboard.json \
		bash-completion/completions/weensydb zsh/vendor-completions/_weensydb fish/vendor_completions.d/weensydb.fish
		do grep -i weensydb $f; done`)
	if broken := brokenLinks(t, os.DirFS(root+"/usr/share/doc/weensydb")); len(broken) > 0 {
		t.Errorf("links to files that the package lacks: %q", broken)
	}

	// Run the unit's command with the installed configuration, moved into root and to free ports.
	unit := inRoot.run(t, "cat usr/lib/systemd/system/weensydb.service")
	setting := func(name string) string {
		_, rest, _ := strings.Cut(unit, "\n"+name+"=")
		value, _, _ := strings.Cut(rest, "\n")
		return value
	}
	const conffile = "etc/weensydb/weensydb.toml"
	config, dir, addr := inRoot.run(t, "cat "+conffile), "/var/lib/"+setting("StateDirectory"), testutil.ReserveAddr(t)
	for _, c := range []struct{ line, from, to string }{
		{`weensy = ["%"]`, "127.0.0.1:6162", testutil.ReserveAddr(t)},
		{`memcache = ["%"]`, "127.0.0.1:11211", addr},
		{`http = "%"`, "127.0.0.1:6163", testutil.ReserveAddr(t)},
		{`dir = "%"`, dir, root + dir},
	} {
		line := "\n" + strings.Replace(c.line, "%", c.from, 1) + "\n"
		if !strings.Contains(config, line) {
			t.Fatalf("the configuration lacks %q", line)
		}
		config = strings.Replace(config, line, strings.Replace(line, c.from, c.to, 1), 1)
	}
	must(t, os.WriteFile(filepath.Join(root, conffile), []byte(config), 0o644))
	must(t, os.MkdirAll(root+dir, 0o700)) // as systemd does
	argv := strings.Fields(setting("ExecStart"))
	for i, arg := range argv {
		if filepath.IsAbs(arg) {
			argv[i] = root + arg
		}
	}
	survivesKill(t, inRoot, addr, "1.2.3", argv[0], argv[1:]...)
	testArchiveUnit(t, inRoot, argv, addr)

	sh.play(t, install)
	if got := inRoot.run(t, "cat "+conffile); got != config {
		t.Errorf("an upgrade has replaced the edited configuration with\n%s", got)
	}
	data := inRoot.run(t, "sha256sum ."+dir+"/*")
	sh.play(t, purge)
	inRoot.run(t, "test ! -e usr/bin/weensydb; test ! -e "+conffile+"; test ! -L "+enabled)
	if got := inRoot.run(t, "sha256sum ."+dir+"/*"); got != data {
		t.Errorf("a purge has changed the data from\n%sto\n%s", data, got)
	}
}

// testArchiveUnit runs the archiver's command with the installed settings, beside the server's command.
func testArchiveUnit(t *testing.T, inRoot shell, serve []string, addr string) {
	inRoot.run(t, `test ! -L etc/systemd/system/multi-user.target.wants/weensydb-archive.service
		test "$(stat -c %a etc/weensydb/archive.env)" = 600`)
	const script = `set -a; . etc/weensydb/archive.env
		ARCHIVE_URL=.$ARCHIVE_URL WEENSYDB_SERVER=$1 WEENSYDB_ARCHIVE_HTTP=127.0.0.1:0
		eval "exec .$(sed -n 's/^ExecStart=//p' usr/lib/systemd/system/weensydb-archive.service)"`
	for _, cmd := range []*exec.Cmd{inRoot.command(serve[0], serve[1:]...), inRoot.command("sh", "-c", script, "sh", addr)} {
		cmd.Stderr = t.Output()
		child, err := testutil.StartChild(cmd)
		must(t, err)
		defer child.Kill()
	}
	testutil.Retry(t, func() error {
		return inRoot.command(serve[0], "archive", "restore", "var/lib/weensydb-archive", "restored", "--latest").Run()
	})
	inRoot.run(t, `"$1" inspect --records restored | grep greeting`, serve[0])
}
