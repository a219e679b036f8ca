package main

import (
	"debug/elf"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/base/version"
	"weensydb/internal/testutil"
)

// TestInstall follows docs/install.md outside the checkout, for this machine's architecture.
func TestInstall(t *testing.T) {
	testutil.NeedTools(t, "go", "git", "tar", "sha256sum")
	t.Setenv("SOURCE_DATE_EPOCH", "1800000000")
	sh := publish(t)
	sh.run(t, "git clone https://example.com/you/weensydb.git")
	sh.in(filepath.Join(sh.dir, "weensydb")).play(t, blocks(t, "Building the packages", "console", 1)[0])
	dist := sh.in(filepath.Join(sh.dir, "weensydb", "dist"))

	t.Run("reproducible", func(t *testing.T) { // from another directory, at another time
		t.Parallel()
		r, err := configure("..", []string{"-version=1.2.3", "-targets=linux/" + runtime.GOARCH, "-out", t.TempDir()}, io.Discard)
		must(t, err)
		must(t, r.build(io.Discard))
		if got, want := sh.in(r.out).run(t, "cat SHA256SUMS"), dist.run(t, "sha256sum *.deb *.tar.gz"); got != want {
			t.Errorf("the second build has\n%sand the first\n%s", got, want)
		}
	})
	t.Run("archive", func(t *testing.T) {
		t.Parallel()
		dist.play(t, blocks(t, "From an archive", "console", 1)[0])
		unpacked := dist.in(filepath.Join(dist.dir, "weensydb_1.2.3_linux_"+runtime.GOARCH))
		unpacked.run(t, "ls LICENSE README.md docs/install.md")
		program, err := elf.Open(filepath.Join(unpacked.dir, "weensydb"))
		must(t, err)
		defer program.Close()
		if slices.ContainsFunc(program.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_INTERP || p.Type == elf.PT_DYNAMIC }) {
			t.Error("the program is dynamically linked")
		}
		unpacked.run(t, "go version -m weensydb | grep -e -pgo=release.pgo")
	})
	t.Run("deb", func(t *testing.T) {
		t.Parallel()
		testDeb(t, dist)
	})

	// With the options of the package build, Go reuses what that has compiled.
	cached := sh.with("CGO_ENABLED=0", "GOFLAGS=-trimpath -modcacherw -buildvcs=false", "GOWORK=off")
	t.Run("image", func(t *testing.T) {
		t.Parallel()
		testImage(t, cached.in(filepath.Join(sh.dir, "weensydb")))
	})
	t.Run("git URL", func(t *testing.T) {
		t.Parallel()
		bin := t.TempDir()
		sh := cached.in(t.TempDir()).with("GOBIN=" + bin)
		sh.play(t, blocks(t, "From a git URL", "console", 1)[0])
		must(t, os.RemoveAll(filepath.Join(sh.dir, "weensydb")))
		addr := testutil.ReserveAddr(t)
		survivesKill(t, sh, addr, version.Source, filepath.Join(bin, "weensydb"), "serve", "--weensy=", "--memcache="+addr)
	})
	t.Run("library", func(t *testing.T) {
		t.Parallel()
		// The made-up module goes into a temporary module cache. Its dependencies come from the
		// user's cache, read as a proxy, or else from the configured proxy.
		proxies := strings.TrimSpace(sh.run(t, `echo "file://$(go env GOMODCACHE)/cache/download,$(go env GOPROXY)"`))
		sh := cached.in(t.TempDir()).with("GOMODCACHE="+t.TempDir(), "GOPROXY="+proxies, "GOSUMDB=off", "GONOPROXY=example.com")
		const section = "Using the library without a clone"
		must(t, os.WriteFile(filepath.Join(sh.dir, "main.go"), []byte(blocks(t, section, "go", 1)[0]), 0o600))
		sh.play(t, blocks(t, section, "console", 1)[0])
	})
}

// publish commits the working tree to a temporary repository, with the tag v1.2.3. It returns
// a shell in which git finds that repository at the manual's URL.
func publish(t *testing.T) shell {
	source, err := filepath.Abs("..")
	must(t, err)
	sh, host := newShell(t), t.TempDir()
	sh.in(source).with("GIT_DIR="+host+"/weensydb.git", "GIT_WORK_TREE="+source).run(t, "git init; git add -A; git commit -qm release; git tag v1.2.3")
	config := filepath.Join(host, "config")
	sh.run(t, `git config --file "$1" "url.file://$2/.insteadOf" https://example.com/you/`, config, host)
	return sh.with("GIT_CONFIG_GLOBAL=" + config)
}

// blocks returns the n code blocks of a language in a section of the manual's page.
func blocks(t *testing.T, section, language string, n int) (found []string) {
	t.Helper()
	page, err := os.ReadFile("../docs/install.md")
	must(t, err)
	_, text, _ := strings.Cut(string(page), "\n## "+section+"\n")
	text, _, _ = strings.Cut(text, "\n## ")
	for _, block := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(text, -1) {
		found = append(found, strings.ReplaceAll(block[1], "amd64", runtime.GOARCH))
	}
	if len(found) != n {
		t.Fatalf("section %q has %d %s blocks, want %d", section, len(found), language, n)
	}
	return found
}

// play runs the commands of a console block, and wants each of its other lines in their output.
func (s shell) play(t *testing.T, block string) {
	t.Helper()
	var script string
	var want []string
	for line := range strings.Lines(block) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			script += command
		} else {
			want = append(want, line)
		}
	}
	out := s.run(t, script)
	for _, line := range want {
		if !strings.Contains("\n"+out, "\n"+line) {
			t.Fatalf("%sprints\n%swithout %q", script, out, line)
		}
	}
}

// survivesKill starts a server that listens at addr, stores a value, kills the server with
// SIGKILL, and reads the value from a new one.
func survivesKill(t *testing.T, sh shell, addr, version, program string, args ...string) {
	client := sh.with("WEENSYDB_SERVER=" + addr)
	start := func() *testutil.Child {
		cmd := sh.command(program, args...)
		cmd.Stderr = t.Output()
		server, err := testutil.StartChild(cmd)
		must(t, err)
		t.Cleanup(server.Kill)
		testutil.Retry(t, func() error { return client.command(program, "ping").Run() })
		return server
	}
	server := start()
	if got := client.run(t, `"$1" version`, program); !strings.HasPrefix(got, "client "+version+"\n") || !strings.HasSuffix(got, "-weensydb-"+version+"\n") {
		t.Errorf("version prints %q, want %s for client and server", got, version)
	}
	client.run(t, `"$1" set greeting hello`, program)
	server.Kill()
	defer start().Kill()
	if got := client.run(t, `"$1" get greeting`, program); strings.TrimSpace(got) != "hello" {
		t.Errorf("after SIGKILL the value is %q", got)
	}
}
