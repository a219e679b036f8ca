package main

import (
	"bytes"
	"crypto/rand"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"connectrpc.com/connect"

	"weensydb"
	"weensydb/examples/fileservice/filepb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

const program = testutil.Role[[]string]("FILESERVICE_TEST_ARGS")

func TestMain(m *testing.M) {
	program.Main(func(args []string) error {
		go func() { // a server does not outlive the test
			io.Copy(io.Discard, os.Stdin)
			os.Exit(1)
		}()
		return run(args)
	})
	m.Run()
}

var must = testutil.Must

// setUp returns a directory with the file "data", the content of that file, and a database's address.
func setUp(t *testing.T, size int) (dir string, content []byte, addr string) {
	dir, content = t.TempDir(), make([]byte, size)
	rand.Read(content)
	must(t, os.WriteFile(filepath.Join(dir, "data"), content, 0o600))
	db := dbtest.Open(t, weensydb.Config{Dir: t.TempDir(), Durability: "none", Memcache: []string{"127.0.0.1:0"}})
	return dir, content, db.MemcacheAddr()
}

func startServer(t *testing.T, args ...string) *testutil.Child {
	t.Helper()
	server := program.Start(t, append([]string{"serve"}, args...))
	if line, err := server.ReadLine(); !strings.HasPrefix(line, "serving on ") {
		t.Fatalf("the server printed %q, %v", line, err)
	}
	return server
}

func TestThreeBindings(t *testing.T) {
	dir, content, db := setUp(t, 2*chunk)
	outside := testutil.TempFile(t, "secret")
	relative, err := filepath.Rel(dir, outside)
	must(t, err)
	refused := []string{outside, relative, ".", ""}
	if os.Symlink(outside, filepath.Join(dir, "link")) == nil { // Windows may not allow it
		refused = append(refused, "link")
	}
	socket := filepath.Join(testutil.SocketDir(t), "s")
	startServer(t, "-dir", dir, "-socket", socket)
	startServer(t, "-dir", dir, "-name", "files", "-db", db)

	for _, o := range []options{{dir: dir}, {socket: socket}, {name: "files", db: db}} {
		files, release, err := bind(o)
		must(t, err)
		var got bytes.Buffer
		if err := copyFile(t.Context(), &got, files, "data"); err != nil || !bytes.Equal(got.Bytes(), content) {
			t.Errorf("%+v: %d bytes, %v", o, got.Len(), err)
		}
		wantCode := func(want connect.Code, req *filepb.ReadRequest) {
			if _, err := files.Read(t.Context(), req); connect.CodeOf(err) != want {
				t.Errorf("%+v, %v: %v, want %v", o, req, err, want)
			}
		}
		for _, path := range refused {
			wantCode(connect.CodePermissionDenied, &filepb.ReadRequest{Path: path, Length: 1})
		}
		wantCode(connect.CodeNotFound, &filepb.ReadRequest{Path: "missing", Length: 1})
		wantCode(connect.CodeInvalidArgument, &filepb.ReadRequest{Path: "data", Length: maxRead + 1})
		wantCode(connect.CodeInvalidArgument, &filepb.ReadRequest{Path: "data", Length: -1})
		wantCode(connect.CodeInvalidArgument, &filepb.ReadRequest{Path: "data", Length: 1, Offset: -1})
		release()
	}
}

// TestClientSurvivesKilledServers kills the server that a client process is bound to, three times
// during one read. The client cannot finish earlier, because it blocks on its output.
func TestClientSurvivesKilledServers(t *testing.T) {
	const part, kills = 8 * chunk, 3
	dir, content, db := setUp(t, (kills+1)*part)
	server := startServer(t, "-dir", dir, "-name", "files", "-db", db)

	reader := program.Command([]string{"read", "-name", "files", "-db", db, "data"})
	_, err := reader.StdinPipe()
	must(t, err)
	out, err := reader.StdoutPipe()
	must(t, err)
	must(t, reader.Start())
	defer reader.Process.Kill()

	var got bytes.Buffer
	for range kills {
		_, err := io.CopyN(&got, out, part)
		must(t, err)
		next := startServer(t, "-dir", dir, "-name", "files", "-db", db)
		server.Kill()
		server = next
	}
	_, err = io.Copy(&got, out)
	must(t, err)
	must(t, reader.Wait())
	if !bytes.Equal(got.Bytes(), content) {
		t.Errorf("the client read %d bytes that differ from the file's %d", got.Len(), len(content))
	}
}

func TestBrokenResponseIsRetried(t *testing.T) {
	dir, content, _ := setUp(t, 100)
	root, err := os.OpenRoot(dir)
	must(t, err)
	defer root.Close()
	_, handler := filepb.NewFileServiceHandler(directory{root})
	var calls atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if calls.Add(1) == 1 {
			w.Header().Set("Content-Type", "application/proto")
			w.(http.Flusher).Flush()
			panic(http.ErrAbortHandler)
		}
		handler.ServeHTTP(w, r)
	}))
	defer server.Close()
	var got bytes.Buffer
	err = copyFile(t.Context(), &got, stub(server.Client().Transport, server.Listener.Addr().String()), "data")
	if err != nil || !bytes.Equal(got.Bytes(), content) {
		t.Errorf("%d bytes, %v", got.Len(), err)
	}
}

func TestCrash(t *testing.T) {
	testutil.NeedUnixSockets(t)
	var out strings.Builder
	must(t, crash(&out, func(args ...string) *exec.Cmd {
		cmd := program.Command(args)
		_, err := cmd.StdinPipe()
		must(t, err)
		return cmd
	}))
	readme, err := os.ReadFile("README.md")
	must(t, err)
	if !strings.Contains(string(readme), "crash\n"+out.String()+"```") {
		t.Errorf("the output differs from README.md:\n%s", &out)
	}
}
