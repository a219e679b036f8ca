//go:build integration

package cli

import (
	"archive/zip"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// TestAgreeStoredFormat continues a group whose keys, group file and directories are in format 1.
func TestAgreeStoredFormat(t *testing.T) {
	t.Parallel()
	archive, err := zip.OpenReader("../compat/testdata/e19f093.zip")
	check(t, err)
	defer archive.Close()
	dir := t.TempDir()
	fixture, err := fs.Sub(archive, "agree")
	check(t, err)
	check(t, os.CopyFS(dir, fixture))
	file := filepath.Join(dir, "group.txt")
	content, err := os.ReadFile(file)
	check(t, err)
	group := string(content)
	for id, address := range testutil.PeerAddrs[string](t, "unix", 4) {
		group = strings.Replace(group, "unix:"+id+".sock", address, 1)
		check(t, os.Rename(filepath.Join(dir, "weensydb-peer-"+id+"-agree"), filepath.Join(dir, "state"+id)))
	}
	check(t, os.WriteFile(file, []byte(group), 0o600))

	var peers []*agreeing
	for id := 1; id <= 4; id++ {
		peers = append(peers, startAgreeing(t, dir, id))
	}
	peers[1].propose("proposal 11")
	var want []string
	for n := 1; n <= 11; n++ {
		want = append(want, fmt.Sprint("2 proposal ", n))
	}
	if got := agreed(t, len(want), peers...); !slices.Equal(got, want) {
		t.Errorf("the decisions are %q", got)
	}
}
