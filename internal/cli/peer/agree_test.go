package peer

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/cli/session"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// TestGroupFile: order, comments and encodings do not matter, and each pair has its own link secret.
func TestGroupFile(t *testing.T) {
	dir := t.TempDir()
	keygen := keygenCommand{Dir: dir, Peers: testutil.PeerAddrs[string](t, "unix", 4)}
	if err := keygen.Run(session.New(nil, io.Discard, io.Discard)); err != nil {
		t.Fatal(err)
	}
	original := filepath.Join(dir, "group.txt")
	text, _ := os.ReadFile(original)
	lines := slices.Collect(strings.Lines(strings.ReplaceAll(string(text), "\n", " # note\r\n")))
	slices.Reverse(lines)
	files := []string{original, original}
	for _, encode := range clitest.Encodings {
		files = append(files, clitest.InputFile(t, encode(strings.Join(lines, "\r\n"))))
	}
	protocols, secrets := map[string]int{}, map[string]int{}
	for i, file := range files {
		c := agreeCommand{Key: filepath.Join(dir, fmt.Sprint(i+1, ".key")), Group: file, Timeout: testutil.Timeout}
		config, _, err := c.config()
		if err != nil {
			t.Fatal(err)
		}
		protocols[config.Protocol]++
		for _, secret := range config.LinkSecrets {
			secrets[string(secret)]++
		}
	}
	if len(protocols) != 1 || len(secrets) != 6 {
		t.Errorf("%d groups and %d link secrets", len(protocols), len(secrets))
	}
}
