package cli

import (
	"bytes"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"testing"

	"weensydb/internal/archive"
	program "weensydb/internal/cli"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// intoPipe returns the exit code of a command, and what it writes to a pipe.
func intoPipe(t *testing.T, args ...string) (code int, output []byte) {
	from, to, err := os.Pipe()
	testutil.Must(t, err)
	defer from.Close()
	done := make(chan int, 1)
	go func() {
		defer to.Close()
		done <- program.Run(args, strings.NewReader(""), to, io.Discard)
	}()
	output, err = io.ReadAll(from)
	testutil.Must(t, err)
	return <-done, output
}

func importFrom(addr string, input []byte) (code int, said string) {
	var out bytes.Buffer
	code = program.Run([]string{"import", "-", "--server", addr}, bytes.NewReader(input), &out, &out)
	return code, out.String()
}

func TestImportFailsWithTheCommandBeforeIt(t *testing.T) {
	t.Parallel()
	d, key := flushedArchive(t)
	url := string(d.Store.(archive.Dir))
	_, empty := clitest.OpenIn(t, t.TempDir())
	_, target := clitest.OpenIn(t, t.TempDir())
	down := testutil.ReserveAddr(t)
	for _, test := range []struct {
		args []string
		want string // from the import
	}{
		{[]string{"archive", "restore", url, "-", "--position=2", "--key-file", key}, "2 items imported"},
		{[]string{"backup", "-", "--server", empty}, "0 items imported"},
		{[]string{"export", "--server", empty}, "the input is empty"},
		{[]string{"archive", "restore", url, "-", "--position=2"}, "has failed"},
		{[]string{"archive", "restore", t.TempDir(), "-", "--latest"}, "has failed"},
		{[]string{"archive", "restore", url, "-"}, "has failed"},
		{[]string{"archive", "restore", "--lates", url, "-"}, "has failed"},
		{[]string{"archive", "restor", url, "-", "--latest"}, "has failed"},
		{[]string{"archive", "restore", t.TempDir(), "/dev/stdout", "--latest"}, "has failed"},
		{[]string{"bakup", "-", "--server", empty}, "has failed"},
		{[]string{"backup", "-", "--server", down, "--timeout=100ms"}, "has failed"},
		{[]string{"backup", "--typo", "-", "--server", empty}, "has failed"},
		{[]string{"export", "--server", down, "--timeout=100ms"}, "has failed"},
		{[]string{"export", "-", "--typo", "--server", empty}, "has failed"},
	} {
		produced, output := intoPipe(t, test.args...)
		imported, said := importFrom(target, output)
		if (produced == 0) != (imported == 0) || !strings.Contains(said, test.want) {
			t.Errorf("%q exits with %d, and the import with %d: %s", test.args, produced, imported, said)
		}
	}
}

// A process that is killed while it waits leaves only what it has written by then.
func TestBackupBeginsAPipeAtOnce(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.Must(t, err)
	from, to, err := os.Pipe()
	testutil.Must(t, err)
	defer from.Close()
	var running sync.WaitGroup
	defer running.Wait()
	defer silent.Close()
	running.Go(func() {
		defer to.Close()
		program.Run([]string{"backup", "-", "--server", silent.Addr().String()}, strings.NewReader(""), to, io.Discard)
	})
	start := make([]byte, len("weensySN"))
	_, err = io.ReadFull(from, start)
	testutil.Must(t, err)
	_, target := clitest.OpenIn(t, t.TempDir())
	if code, said := importFrom(target, start); code != 1 {
		t.Errorf("the import exits with %d: %s", code, said)
	}
}
