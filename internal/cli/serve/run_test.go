package serve

import (
	"encoding/json"
	"errors"
	"net"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

func TestOptionalHTTPInUse(t *testing.T) {
	p := &process{Options: &Options{HTTP: testutil.Listen(t).Addr().String(), httpOptional: true}}
	p.log = p.newLog(t.Output())
	defer p.log.out.Close()
	web, addr, err := p.serveHTTP()
	if addr != "" || err != nil || len(p.Warnings) != 1 || !strings.Contains(p.Warnings[0], "is in use") {
		t.Fatalf("got %q, %v, %q", addr, err, p.Warnings)
	}
	web.Close()
}

// TestReloadDuringRecovery: it must not tell systemd that the server is ready.
func TestReloadDuringRecovery(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no Unix datagram sockets")
	}
	socket := filepath.Join(testutil.SocketDir(t), "notify")
	systemd, err := net.ListenPacket("unixgram", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	t.Setenv("NOTIFY_SOCKET", socket)
	p := &process{Options: &Options{}}
	p.log = p.newLog(t.Output())
	defer p.log.out.Close()
	p.reload()
	p.systemd.progress("recovering: read", 1, 2)
	message := make([]byte, 1024)
	if n, _, err := systemd.ReadFrom(message); err != nil || !strings.HasPrefix(string(message[:n]), "STATUS=recovering") {
		t.Errorf("the first message is %q, %v", message[:n], err)
	}
}

// failsOnce drops its first write.
type failsOnce struct {
	strings.Builder
	failed bool
}

func (w *failsOnce) Write(p []byte) (int, error) {
	if !w.failed {
		w.failed = true
		return 0, errors.New("disk full")
	}
	return w.Builder.Write(p)
}

func TestDroppedMessagesAreReportedAsJSON(t *testing.T) {
	var out failsOnce
	log := (&Options{JSON: true}).newLog(&out)
	log.Info("lost")
	log.Info("kept")
	log.out.Close()
	_, notice, _ := strings.Cut(out.String(), "\n")
	if !json.Valid([]byte(notice)) || !strings.Contains(notice, "dropped") || !strings.Contains(notice, "count=1") {
		t.Errorf("got %s", out.String())
	}
}
