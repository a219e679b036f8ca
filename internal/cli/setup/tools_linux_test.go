package setup

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// unpack writes a bundle below a temporary directory, and adjusts the paths in its files to that.
func unpack(t *testing.T, b *bundle) (root string) {
	root = t.TempDir()
	deploy, err := filepath.Abs("../../../deploy")
	must(t, err)
	moved := strings.NewReplacer("/etc/", root+"/etc/", "/usr/share/weensydb", deploy,
		"/usr/bin/weensydb", "/bin/true")
	for _, f := range b.Files {
		writeFile(t, root+f.Path, moved.Replace(f.content))
	}
	return root
}

func TestTextStaysTextInAShell(t *testing.T) {
	testutil.NeedTools(t, "sh")
	const secret = `"; touch x; $(touch x) \ $HOME # ` + "`touch x`\\"
	s := newSite(t)
	s.write("secrets/archive.env", "A='"+secret+"'\nB=$(x);y\nC=\"it's\"\n")
	s.generate(hostile)
	root := unpack(t, s.bundle("localhost"))
	const script = `. "$1"; . "$2"; printf '%s\n' "$WEENSYDB_CLUSTER" "$ARCHIVE_URL" "$A" "$B" "$C"; ls`
	cmd := exec.Command("sh", "-ec", script, "sh", root+profilePath, root+archiveEnvPath)
	cmd.Dir = t.TempDir()
	wantEqual(t, "values", testutil.Output(t, cmd),
		"192.0.2.1:6164,[2001:db8::1]:6164,localhost:6164\ns3://bucket/"+hostileText+"\n"+secret+"\n$(x);y\nit's\n")
}

func TestPrometheusAcceptsItsConfiguration(t *testing.T) {
	testutil.NeedTools(t, "promtool")
	root := unpack(t, generated(t, "scrape-proxies = true\n"+hostile).bundle("localhost"))
	output := testutil.Output(t, exec.Command("promtool", "check", "config", root+configDir+"/prometheus.yml"))
	wantIn(t, output, "1 rule files found")
	if strings.Contains(output, "WARNING") { // such as for a missing file of targets
		t.Error(output)
	}
}

func TestSystemdAcceptsTheUnits(t *testing.T) {
	testutil.NeedTools(t, "systemd-analyze")
	root := unpack(t, generated(t, hostile).bundle("localhost"))
	for _, unit := range []string{serverUnit, archiverUnit} { // for their drop-ins
		writeFile(t, root+unitPath(unit), "[Service]\nExecStart=/bin/true\n")
	}
	entries, err := os.ReadDir(root + unitDir)
	must(t, err)
	args := []string{"verify", "--man=no"}
	for _, e := range entries {
		if !e.IsDir() {
			args = append(args, root+unitPath(e.Name()))
		}
	}
	wantEqual(t, "units", len(args)-2, 9)
	// An unknown key is only a warning. The machine's own units may have some too.
	if output := testutil.Output(t, exec.Command("systemd-analyze", args...)); strings.Contains(output, "weensydb") {
		t.Error(output)
	}
}
