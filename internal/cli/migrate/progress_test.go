package migrate

import (
	"io"
	"slices"
	"testing"

	"weensydb/internal/cli/remote"
	"weensydb/internal/storage/lock"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/wire"
)

// expectProgress returns a Progress that must be shown these pairs of done and total.
func expectProgress(t *testing.T, want ...[2]int64) Progress {
	var got [][2]int64
	t.Cleanup(func() {
		if !slices.Equal(got, want) {
			t.Errorf("the progress is %v, want %v", got, want)
		}
	})
	return Progress{Show: func(done, total int64) { got = append(got, [2]int64{done, total}) }, End: func() {}}
}

func TestListingProgress(t *testing.T) {
	_, source := clitest.Open(t)
	conn, err := remote.Security{}.Dial(source, testutil.Timeout)
	testutil.Must(t, err)
	defer conn.Close()
	for _, key := range []string{"a", "b"} {
		_, err := conn.Ask([]byte("ms "+key+" 1\r\nx\r\n"), wire.ReplyMetaHeader)
		testutil.Must(t, err)
	}
	for addr, total := range map[string]int64{source: 2, clitest.Interfere(t, source, "stats", "ERROR", false): 0} {
		m, err := OpenMemcached("source", addr, remote.Security{}, testutil.Timeout)
		testutil.Must(t, err)
		testutil.Must(t, m.ListKeys(expectProgress(t, [2]int64{1, total}, [2]int64{2, total})))
		m.Close()
	}
}

func TestMessageProgress(t *testing.T) {
	_, target := clitest.Open(t)
	conn, err := remote.Security{}.Dial(target, testutil.Timeout)
	testutil.Must(t, err)
	defer conn.Close()
	b, err := newBacklog()
	testutil.Must(t, err)
	defer b.close()
	for i, mailbox := range []string{"a", "b", "a"} {
		testutil.Must(t, b.add(uint64(i+1), &lock.Effect{Kind: lock.Sent, Names: []string{mailbox}}))
	}
	bar := expectProgress(t, [2]int64{2, 3}, [2]int64{3, 3})
	testutil.Must(t, importMessages(b, (*backlog).identify, conn, &Tally{Out: io.Discard}, bar))
}
