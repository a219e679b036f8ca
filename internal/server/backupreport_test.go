package server_test

import (
	"io"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

func TestStalledAndOversizedArchiveReports(t *testing.T) {
	t.Parallel()
	db := openWith(t, nil)
	for _, addr := range []string{db.WeensyAddr(), db.MemcacheAddr()} {
		stalled, oversized := dial(t, addr), dial(t, addr)
		_, err := io.WriteString(stalled, "backup_archived 1 ")
		testutil.Must(t, err)
		testutil.Talk(t, oversized, "backup_archived "+strings.Repeat("0", 500)+" 1\r\n", "CLIENT_ERROR usage: backup_archived IDENTITY TIME\r\n")
		io.WriteString(oversized, "backup_archived 1 "+strings.Repeat("1", 1<<20)+"\r\n") // the server may hang up first
		testutil.Talk(t, stalled, "1\r\n", "CLIENT_ERROR the identity is that of another database\r\n")
	}
}
