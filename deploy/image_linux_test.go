package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// An image is the last stage of the Dockerfile, built without a container engine.
type image struct {
	root                 string
	user                 syscall.Credential
	env, entrypoint, cmd []string
	ports                []string
}

// buildImage runs the Dockerfile's go build in source, and copies the results to an empty directory.
// pgo replaces the value of -pgo.
func buildImage(t *testing.T, source shell, pgo string) *image {
	text, err := os.ReadFile("Dockerfile")
	must(t, err)
	im, out := &image{root: t.TempDir()}, t.TempDir()
	must(t, os.Chmod(im.root, 0o755))
	build, final, ok := strings.Cut(string(text), "\nFROM scratch\n")
	if !ok {
		t.Fatal("no stage is FROM scratch")
	}
	source.run(t, strings.NewReplacer("/out/", out+"/", profile, pgo).Replace(build[strings.LastIndex(build, "\nRUN ")+5:]))
	for line := range strings.Lines(final) {
		instruction, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		words := strings.Fields(rest)
		switch instruction {
		case "#", "VOLUME":
		case "COPY":
			from, to := strings.Replace(words[len(words)-2], "/out", out, 1), filepath.Join(im.root, words[len(words)-1])
			source.run(t, `mkdir -p -m 755 "${2%/*}"; cp -R "$1" "$2"`, from, to)
			if owner, ok := strings.CutPrefix(words[1], "--chown="); ok {
				source.run(t, `chown -R "$1" "$2"`, owner, to)
			}
		case "USER":
			_, err = fmt.Sscanf(rest, "%d:%d", &im.user.Uid, &im.user.Gid)
		case "ENV":
			im.env = append(im.env, words...)
		case "EXPOSE":
			im.ports = words
		case "ENTRYPOINT":
			err = json.Unmarshal([]byte(rest), &im.entrypoint)
		case "CMD":
			err = json.Unmarshal([]byte(rest), &im.cmd)
		default:
			t.Fatalf("this test does not know the instruction %q", line)
		}
		must(t, err)
	}
	return im
}

// command is the equivalent of docker run.
func (im *image) command(t *testing.T, env []string, args ...string) *exec.Cmd {
	if len(args) == 0 {
		args = im.cmd
	}
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, im.entrypoint[0], slices.Concat(im.entrypoint[1:], args)...)
	cmd.Env, cmd.Dir = slices.Concat(im.env, env), "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Chroot: im.root, Credential: &im.user}
	return cmd
}

// testImage runs the image in a chroot without /proc or /dev, and in a network
// namespace of its own.
func testImage(t *testing.T, source shell) {
	if os.Geteuid() != 0 {
		testutil.Lacks(t, "root, for chroot")
	}
	testutil.NeedTools(t, "ip")
	im := buildImage(t, source, profile)
	if im.user.Uid == 0 || im.user.Gid == 0 {
		t.Fatal("the image runs as root")
	}
	runtime.LockOSThread() // never unlocked: the thread ends with the test, and the namespace with it
	if err := syscall.Unshare(syscall.CLONE_NEWNET); err != nil {
		testutil.Lacks(t, "a network namespace: "+err.Error())
	}
	source.run(t, "ip link set lo up")

	run := func(env []string, stdin string, args ...string) (string, error) {
		cmd := im.command(t, env, args...)
		cmd.Stdin = strings.NewReader(stdin)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	if out, err := run(nil, ""); fmt.Sprint(err) != "exit status 2" || !strings.Contains(out, "without authentication") {
		t.Fatalf("without users: %v\n%s", err, out)
	}
	users := []string{"WEENSYDB_AUTH_FILE=/data/users"}
	if out, err := run(users, "secret\n", "user", "add", "app"); err != nil {
		t.Fatalf("user add: %v\n%s", err, out)
	}
	for _, step := range [][2]string{{"ms k 1\r\nv\r\n", "HD\r\n"}, {"mg k v\r\n", "VA 1\r\nv\r\n"}} {
		cmd := im.command(t, users)
		cmd.Stderr = t.Output()
		server, err := testutil.StartChild(cmd)
		must(t, err)
		t.Cleanup(server.Kill)
		for _, port := range im.ports {
			testutil.Retry(t, func() error { _, err := exchange(port, ""); return err })
		}
		if got, err := exchange("11211", "auth app secret\r\n"+step[0]+"quit\r\n"); got != "OK\r\n"+step[1] {
			t.Errorf("%q is answered with %q, %v", step[0], got, err)
		}
		if got, err := exchange("6163", "GET /healthz HTTP/1.0\r\n\r\n"); !strings.HasPrefix(got, "HTTP/1.0 200") {
			t.Errorf("/healthz: %q, %v", got, err)
		}
		must(t, server.Process.Signal(syscall.SIGTERM))
		must(t, server.Stop())
	}
}

// exchange connects to a loopback port and, if there is a request, returns all of the reply.
func exchange(port, request string) (string, error) {
	conn, err := net.Dial("tcp4", "127.0.0.1:"+port)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if request == "" {
		return "", nil
	}
	conn.SetDeadline(time.Now().Add(testutil.Timeout))
	io.WriteString(conn, request)
	reply, err := io.ReadAll(conn)
	return string(reply), err
}
