//go:build integration

package main

import (
	"bufio"
	"encoding/base64"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

var guestDir = flag.String("guest", "", "`directory` that testdata/guest.sh has filled")

// guestTimeout limits the boot and each script. The emulator is slow, and may share its CPU.
const guestTimeout = 10 * time.Minute

// guestFunctions are available to every script.
const guestFunctions = `
export WEENSYDB_TIMEOUT=2m
trap 'echo "failed: $BASH_COMMAND" >&2' ERR
fail() { echo "$*" >&2; exit 1; }
refused() { if "$@"; then fail "succeeded: $*"; fi; }
await() {
	local deadline=$((SECONDS + 240))
	until "$@" &>/run/await.out; do
		((SECONDS < deadline)) || fail "timed out: $*: $(cat /run/await.out)"
		sleep 0.5
	done
}
property() { systemctl show --value --property "$2" "$1"; }
has() { [[ $(property "$1" "$2") = $3 ]]; }
expect() { has "$@" || fail "$1 has $2=$(property "$1" "$2"), want $3"; }
logged() { journalctl --unit "$1" --grep "$2" --quiet >/dev/null; }
`

// spareDisk is the guest's empty disk.
const spareDisk = "/dev/disk/by-id/nvme-QEMU_NVMe_Ctrl_guest_3"

// A guest is a Debian machine in QEMU. It has no network device, and its changes to the disks are discarded.
type guest struct {
	requests io.Writer
	pipe     *os.File
	replies  *bufio.Reader // of pipe
}

// bootGuest starts a guest that has the files of dir in its working directory.
func bootGuest(t *testing.T, dir string) *guest {
	testutil.NeedTools(t, "qemu-system-x86_64", "tar")
	if *guestDir == "" {
		testutil.Lacks(t, "-guest, as in '.ci/soak systemd'")
	}
	sh := newShell(t)
	sh.run(t, `tar -cf files.tar -C "$1" .; truncate -s 1G spare.img; ln -s "$2/root.img" "$2/kernel" .`,
		dir, *guestDir)
	// This CPU lacks the instructions for AES, which are slow to emulate. No timer is due at this time.
	args := strings.Fields(`-nodefaults -nic none -display none -accel tcg -m 768 -snapshot
		-cpu qemu64 -rtc base=2030-01-02T12:00:00
		-serial file:console -serial stdio -device nvme,serial=guest -kernel kernel -append`)
	args = append(args, "root=/dev/nvme0n1 rw console=ttyS0 quiet mitigations=off "+
		"systemd.getty_auto=no systemd.default_timeout_start_sec=600")
	for _, disk := range []string{"root.img", "files.tar", "spare.img"} {
		args = append(args, "-drive", "if=none,format=raw,id="+disk+",file="+disk, "-device", "nvme-ns,drive="+disk)
	}
	qemu := sh.command("qemu-system-x86_64", args...)
	qemu.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	pipe, stdout := testutil.Pipe(t)
	qemu.Stdout, qemu.Stderr = stdout, t.Output()
	requests, err := qemu.StdinPipe()
	must(t, err)
	must(t, qemu.Start())
	stdout.Close()
	t.Cleanup(func() {
		qemu.Process.Kill()
		qemu.Wait() // its error is the signal
		if t.Failed() {
			t.Logf("console:\n%s", testutil.ReadSource(t, filepath.Join(sh.dir, "console")))
		}
	})
	g := &guest{requests, pipe, bufio.NewReader(pipe)}
	g.awaitBoot(t)
	g.run(t, "unpack", "tar -xf /dev/nvme0n2")
	return g
}

// awaitBoot returns once every enabled unit has started, and ends the test if one has failed.
func (g *guest) awaitBoot(t *testing.T) {
	t.Helper()
	if greeting := g.readLine(t); greeting != "ready" {
		t.Fatalf("the guest's agent says %q", greeting)
	}
	g.run(t, "boot", "systemctl is-system-running --wait")
}

func (g *guest) reboot(t *testing.T) {
	t.Helper()
	_, err := fmt.Fprintln(g.requests, encodeScript("systemctl reboot; sleep infinity"))
	must(t, err)
	g.awaitBoot(t)
}

func encodeScript(script string) string {
	return base64.StdEncoding.EncodeToString([]byte(guestFunctions + script))
}

func (g *guest) readLine(t *testing.T) string {
	t.Helper()
	must(t, g.pipe.SetReadDeadline(time.Now().Add(guestTimeout)))
	line, err := g.replies.ReadString('\n')
	if err != nil {
		t.Fatalf("the guest does not answer: %v", err)
	}
	return strings.TrimSuffix(line, "\n")
}

// call runs a bash script as root, until its first failed command.
func (g *guest) call(t *testing.T, script string) (output string, ok bool) {
	t.Helper()
	_, err := fmt.Fprintln(g.requests, encodeScript(script))
	must(t, err)
	code, encoded, _ := strings.Cut(g.readLine(t), " ")
	decoded, err := base64.StdEncoding.DecodeString(encoded)
	must(t, err)
	return string(decoded), code == "0"
}

// run is call for a script that must succeed.
func (g *guest) run(t *testing.T, step, script string) {
	t.Helper()
	began := time.Now()
	output, ok := g.call(t, script)
	if !ok {
		journal, _ := g.call(t, "systemctl list-jobs; journalctl --lines 40")
		t.Fatalf("%s:\n%s\n%s", step, output, journal)
	}
	t.Logf("%s, %.0f s:\n%s", step, time.Since(began).Seconds(), output)
}
