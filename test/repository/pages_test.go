package repository

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// TestPages does what the pages of docs tell their reader to do, with real processes, some of
// which are stopped or killed.
func TestPages(t *testing.T) {
	t.Parallel()
	for _, page := range []struct {
		name    string
		program string   // of which the page shows a part
		ports   []string // that it names, beside those of a server
	}{
		{"peers", "peer/example_test.go", []string{"7001", "7002", "7003"}}, // the longest starts first
		{"cli", "", nil},
		{"dsm", "dsm/example_test.go", nil},
		{"laboratory", "", nil},
		{"lab-concurrency", "", nil},
		{"lab-network", "", nil},
		{"lab-protocols", "", nil},
		{"lab-writing", "lab/example_test.go", nil},
		{"locks", "example_test.go", nil},
		{"naming", "naming/example_test.go", nil},
		{"rpc", "", nil},
		{"security", "", nil},
		{"watch", "client/example_watch_test.go", nil},
		{"transfers", "examples/transfer/main.go", nil},
	} {
		t.Run(page.name, func(t *testing.T) {
			if page.name == "peers" {
				testutil.SkipInPlainRun(t) // it waits for two leases of five seconds
			}
			t.Parallel() // it waits most of the time
			if page.name == "security" {
				testutil.NeedTools(t, "openssl")
			}
			dir := t.TempDir()
			p := newPlayer(t, installed(t), filepath.Join(dir, "db"))
			p.at = dir
			if page.name == "rpc" {
				testutil.NeedTools(t, "curl")
				p.ports["6163"], p.env = "", append(p.env, "WEENSYDB_HTTP=127.0.0.1:0")
			}
			for _, port := range page.ports {
				p.ports[port] = strings.TrimPrefix(testutil.ReserveAddr(t), loopback)
			}
			t.Cleanup(func() {
				if t.Failed() {
					tellAndEnd(t, dir)
				}
			})
			p.playPage(t, "docs/"+page.name+".md", page.program)
		})
	}
}

func (p *player) playPage(t *testing.T, file, program string) {
	for _, b := range blocksOf(string(mustRead(repository, file))) {
		switch b.lang {
		case "crontab":
			continue
		case "go":
			for _, fault := range checkExcerpt(b, string(mustRead(repository, program))) {
				t.Errorf("%s %s", file, fault)
			}
			continue
		}
		if err := p.play(b); err != nil {
			t.Fatalf("%s %v", file, err)
		}
		if strings.HasSuffix(b.lines[0], " serve") {
			p.env = append(p.env, "WEENSYDB_SERVER="+p.translate("127.0.0.1:11211"))
		}
	}
}

// tellAndEnd shows what a page's programs have logged, and ends those that it would have ended.
func tellAndEnd(t *testing.T, dir string) {
	logs, _ := filepath.Glob(filepath.Join(dir, "*.log")) // the pattern is a good one
	for _, name := range logs {
		log, err := os.ReadFile(name)
		t.Logf("%s: %s %v", name, log, err)
	}
	end := exec.Command("sh", "-c", "kill -KILL $(cat pids pid west/lock)") // as far as there are any
	end.Dir = dir
	end.Run()
}
