package embedded

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
)

// TestPathsSurviveChdir gives every kind of path relative to a working directory that the program then leaves.
func TestPathsSurviveChdir(t *testing.T) {
	must := testutil.Must
	home, elsewhere := t.TempDir(), t.TempDir()
	t.Chdir(home)
	must(t, os.WriteFile("quotas", []byte("shop: 1M\n"), 0o600))
	must(t, os.WriteFile("passwords", []byte("app:a-password\n"), 0o600))
	quotas, err := weensydb.LoadQuotas("quotas")
	must(t, err)
	security, err := weensydb.LoadSecurity(weensydb.SecurityFiles{PasswordFile: "passwords"})
	must(t, err)
	config := weensydb.Config{Cache: true, CacheFile: "saved"}
	if runtime.GOOS != "windows" {
		config.Memcache = []string{"unix:socket"}
	}
	db, err := weensydb.Open(config)
	must(t, err)
	must(t, db.Set(t.Context(), "result", []byte("42")))

	t.Chdir(elsewhere)
	must(t, os.WriteFile("socket", nil, 0o600))
	must(t, quotas.Reload())
	must(t, security.Reload())
	must(t, db.Close())
	if files, _ := filepath.Glob("*"); len(files) != 1 || files[0] != "socket" {
		t.Errorf("the other directory has %q, want only its own file", files)
	}

	t.Chdir(home)
	if _, err := os.Lstat("socket"); err == nil {
		t.Error("the socket remains")
	}
	db, err = weensydb.Open(config)
	must(t, err)
	defer db.Close()
	_, err = db.Get(t.Context(), "result")
	must(t, err)
}
