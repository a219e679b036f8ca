package repository

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

// TestOperationsFlags: docs/configuration.md has a row for each flag of serve, with its
// default, and for none that serve does not have.
func TestOperationsFlags(t *testing.T) {
	t.Parallel()
	help := runProgram(t, "serve", "--help")
	wantFault(t, compareFlags(string(mustRead(repository, "docs/configuration.md")), help), "")
}

// TestOperationsFile: the program has nothing to say against the settings file
// of docs/configuration.md. A mistake in a flag keeps it from starting, and since all
// mistakes are reported at once, it must be the only one.
func TestOperationsFile(t *testing.T) {
	t.Parallel()
	blocks := blocksOf(string(mustRead(repository, "docs/configuration.md")))
	i := slices.IndexFunc(blocks, func(b block) bool { return b.lang == "toml" })
	if i < 0 {
		t.Fatal("docs/configuration.md shows no file")
	}
	file := filepath.Join(t.TempDir(), "weensydb.toml")
	for _, broken := range []bool{false, true} {
		content := strings.Join(blocks[i].lines, "\n")
		want := 1
		if broken {
			content += "\nno-such-setting = 1"
			want = 2
		}
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		output := runProgram(t, "serve", "--config", file, "--threads", "none")
		if n := strings.Count(output, "weensydb: "); n != want || !strings.Contains(output, "--threads none") {
			t.Errorf("%d mistakes, want %d: %s", n, want, output)
		}
	}
}

// runProgram returns what the program prints.
func runProgram(t *testing.T, args ...string) string {
	output, err := programCommand(t, args...).CombinedOutput()
	if exit := new(exec.ExitError); err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return string(output)
}

// TestOperationsStatistics: docs/monitoring.md names each statistic that memcached lacks, and
// none that stats does not show.
func TestOperationsStatistics(t *testing.T) {
	db := dbtest.Open(t, weensydb.Config{Memcache: []string{"127.0.0.1:0"}, Dir: t.TempDir()})
	conn := testutil.Dial(t, db.MemcacheAddr())
	if _, err := io.WriteString(conn, "stats\r\nquit\r\n"); err != nil {
		t.Fatal(err)
	}
	reply, err := io.ReadAll(bufio.NewReader(conn))
	if err != nil {
		t.Fatal(err)
	}
	wantFault(t, compareStatistics(string(mustRead(repository, "docs/monitoring.md")), string(reply)), "")
}

// section returns the part of a Markdown document below a heading.
func section(document, heading string) string {
	_, rest, _ := strings.Cut(document, "\n## "+heading+"\n")
	part, _, _ := strings.Cut(rest, "\n## ")
	return part
}

// firstColumn returns the code words in the first column of the tables of text,
// each with its row.
func firstColumn(text string) map[string]string {
	rows := map[string]string{}
	for _, line := range strings.Split(text, "\n") {
		if !strings.HasPrefix(line, "| `") {
			continue
		}
		cell := strings.Split(line, " | ")[0]
		for _, code := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(cell, -1) {
			rows[strings.Fields(code[1])[0]] = line
		}
	}
	return rows
}

var (
	flagOfHelp    = regexp.MustCompile(`(?m)^ +(?:-\w, )?--(?:\[no-\])?([a-z-]+)`)
	defaultOfHelp = regexp.MustCompile(`Default: (.*?)\.(?: |$)`)
)

func compareFlags(page, help string) []string {
	rows := firstColumn(section(page, "Flags"))
	var faults []string
	entries := flagOfHelp.FindAllStringSubmatchIndex(help, -1)
	for i, at := range entries {
		flag, end := "--"+help[at[2]:at[3]], len(help)
		if i+1 < len(entries) {
			end = entries[i+1][0]
		}
		row, ok := rows[flag]
		delete(rows, flag)
		if flag == "--help" || flag == "--version" {
			continue
		}
		if !ok {
			faults = append(faults, "docs/configuration.md does not explain "+flag)
			continue
		}
		found := defaultOfHelp.FindStringSubmatch(strings.Join(strings.Fields(help[at[0]:end]), " "))
		if found != nil && !strings.Contains(row, found[1]) {
			faults = append(faults, fmt.Sprintf("docs/configuration.md does not give %s's default, %s", flag, found[1]))
		}
	}
	for flag := range rows {
		faults = append(faults, "serve has no "+flag)
	}
	slices.Sort(faults)
	return faults
}

// memcachedStatistics are those of our statistics that memcached's protocol.txt defines.
var memcachedStatistics = strings.Fields(`pid uptime time version pointer_size rusage_user rusage_system threads
	max_connections curr_connections total_connections rejected_connections accepting_conns listen_disabled_num
	idle_kicks conn_yields bytes_read bytes_written auth_cmds auth_errors ssl_handshake_errors time_in_listen_disabled_us
	cmd_get cmd_set cmd_flush cmd_touch cmd_meta get_hits get_misses get_expired get_flushed
	delete_hits delete_misses incr_hits incr_misses decr_hits decr_misses touch_hits touch_misses
	cas_hits cas_badval cas_misses store_too_large store_no_memory
	limit_maxbytes curr_items total_items bytes evictions evicted_unfetched reclaimed expired_unfetched hash_bytes`)

func compareStatistics(page, reply string) []string {
	rows := firstColumn(section(page, "Statistics"))
	var faults []string
	for _, line := range strings.Split(reply, "\r\n") {
		if words := strings.Fields(line); len(words) > 1 && words[0] == "STAT" {
			if _, ok := rows[words[1]]; !ok && !slices.Contains(memcachedStatistics, words[1]) {
				faults = append(faults, "docs/monitoring.md does not explain "+words[1])
			}
			delete(rows, words[1])
		}
	}
	for name := range rows {
		faults = append(faults, "stats does not show "+name)
	}
	slices.Sort(faults)
	return faults
}

func TestOperationsCatches(t *testing.T) {
	const settings = "# O\n\n## Flags\n\n| flag | default |\n|---|---|\n| `--memory SIZE` | `512MiB` |\n| `--a F` `--b F` | none |\n\n## Next\n\n| `--not-a-flag` |\n"
	const help = "Flags:\n  -h, --help    Help.\n  --memory=SIZE    Bound. Default:\n                   512MiB. [$X]\n  --a=F   A.\n  --[no-]b   B.\n"
	wantFault(t, compareFlags(settings, help), "")
	wantFault(t, compareFlags(settings, help+"  --c=F   C.\n"), "does not explain --c")
	wantFault(t, compareFlags(settings, strings.Replace(help, "512MiB", "1GiB", 1)), "--memory's default, 1GiB")
	wantFault(t, compareFlags(settings, strings.Replace(help, "  --a=F", "  a", 1)), "serve has no --a")

	const statistics = "# O\n\n## Statistics\n\n| `pid` `uptime` | of the process |\n"
	wantFault(t, compareStatistics(statistics, "STAT pid 1\r\nSTAT uptime 2\r\nSTAT threads 1\r\nEND\r\n"), "")
	wantFault(t, compareStatistics(statistics, "STAT pid 1\r\nSTAT uptime 2\r\nSTAT new 3\r\nEND\r\n"), "does not explain new")
	wantFault(t, compareStatistics(statistics, "STAT pid 1\r\nEND\r\n"), "does not show uptime")
}
