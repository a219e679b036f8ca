//go:build integration

package repository

import (
	"os"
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
		sources string   // the Go files of which the page shows parts
		ports   []string // that it names, beside those of a server
	}{
		{"peers", "peer/example_test.go dsm/example_test.go", []string{"7001", "7002", "7003"}}, // the longest starts first
		{"cli", "", nil},
		{"fleet", "client/example_fleet_test.go", nil},
		{"jobs", "example_jobs_test.go", nil},
		{"laboratory", "", nil},
		{"lab-writing", "internal/lab/example_test.go", nil},
		{"locks", "example_test.go", nil},
		{"rpc", "", nil},
		{"security", "", nil},
		{"transactions", "example_test.go", nil},
		{"tutorial", "", nil},
		{"watch", "client/example_watch_test.go naming/example_test.go", nil},
	} {
		t.Run(page.name, func(t *testing.T) {
			t.Parallel() // it waits most of the time
			if tool, ok := map[string]string{"security": "openssl", "rpc": "curl", "lab-writing": "python3"}[page.name]; ok {
				testutil.NeedTools(t, tool)
			}
			dir := t.TempDir()
			p := newPlayer(t, installed(t), filepath.Join(dir, "db"))
			p.at = dir
			for _, port := range page.ports {
				p.ports[port] = strings.TrimPrefix(testutil.ReserveAddr(t), loopback)
			}
			t.Cleanup(func() {
				if t.Failed() {
					showLogs(t, dir)
				}
			})
			p.playPage(t, "docs/"+page.name+".md", page.sources)
		})
	}
}

func TestGoGuide(t *testing.T) {
	t.Parallel()
	const sources = "example_test.go example_list_test.go test/embedded/recipe_test.go"
	newPlayer(t, installed(t), t.TempDir()).playPage(t, "docs/go.md", sources)
}

// playPage runs a page's examples, and looks for its Go excerpts in sources, a list of files.
// If the page refers its reader to the tutorial for a server, it starts that server first.
func (p *player) playPage(t *testing.T, file, sources string) {
	const tutorial = "docs/tutorial.md"
	page := string(mustRead(repository, file))
	blocks := blocksOf(page)
	needsServer := strings.Contains(page, "(tutorial.md#start-a-server)")
	if needsServer {
		blocks = append(blocksOf(section(string(mustRead(repository, tutorial)), "Start a server")), blocks...)
	}
	if needsServer || file == tutorial {
		p.ports["6163"], p.env = "", append(p.env, "WEENSYDB_HTTP=127.0.0.1:0")
	}
	var source []byte
	for name := range strings.FieldsSeq(sources) {
		source = append(source, mustRead(repository, name)...)
	}
	for _, b := range blocks {
		switch b.lang {
		case "crontab":
			continue
		case "go":
			for _, fault := range checkExcerpt(b, string(source)) {
				t.Errorf("%s %s", file, fault)
			}
			continue
		}
		if err := p.play(b); err != nil {
			t.Fatalf("%s %v", file, err)
		}
		if strings.HasSuffix(b.lines[0], " serve") {
			p.env = append(p.env, "WEENSYDB_SERVER="+p.translate("127.0.0.1:6162"))
		}
	}
}

// showLogs shows what a page's programs have logged.
func showLogs(t *testing.T, dir string) {
	logs, _ := filepath.Glob(filepath.Join(dir, "*.log")) // the pattern is a good one
	for _, name := range logs {
		log, err := os.ReadFile(name)
		t.Logf("%s: %s %v", name, log, err)
	}
}
