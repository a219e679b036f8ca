package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"

	"connectrpc.com/connect"

	"weensydb/examples/fileservice/filepb"
)

// buggy is the service with a fatal bug, which a read beyond the first chunk triggers.
type buggy struct{ directory }

func (b buggy) Read(ctx context.Context, req *filepb.ReadRequest) (*filepb.ReadResponse, error) {
	if req.Offset > 0 {
		os.Exit(70)
	}
	return b.directory.Read(ctx, req)
}

// crash reads a file from the buggy service twice: linked into the client, as a file system is into
// a monolithic kernel, and in a process of its own, as with a microkernel. command runs this program.
func crash(out io.Writer, command func(args ...string) *exec.Cmd) error {
	dir, err := os.MkdirTemp("", "files")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	const size = 3 * chunk
	if err := os.WriteFile(filepath.Join(dir, "data"), make([]byte, size), 0o600); err != nil {
		return err
	}

	fmt.Fprintln(out, "monolithic: the service runs in the client's process")
	partial, err := command("read", "-bug", "-dir", dir, "data").Output()
	if _, died := err.(*exec.ExitError); !died {
		return fmt.Errorf("the client did not crash: %v", err)
	}
	fmt.Fprintf(out, "  the service crashed, and the client died with it (%v) after %d of %d bytes\n", err, len(partial), size)

	fmt.Fprintln(out, "microkernel: the service runs in its own process")
	s := &supervised{out: out, command: command, dir: dir, socket: filepath.Join(dir, "socket")}
	files, release, err := bind(options{socket: s.socket})
	if err != nil {
		return err
	}
	defer release()
	s.files = files
	defer s.stop()
	if err := s.start("-bug"); err != nil {
		return err
	}
	var whole bytes.Buffer
	if err := copyFile(context.Background(), &whole, s, "data"); err != nil {
		return err
	}
	fmt.Fprintf(out, "  the client survived, and read %d of %d bytes\n", whole.Len(), size)
	return nil
}

// supervised is a remote service that is replaced when it stops replying.
type supervised struct {
	files       filepb.FileServiceClient
	out         io.Writer
	command     func(args ...string) *exec.Cmd
	dir, socket string
	server      *exec.Cmd
}

func (s *supervised) Read(ctx context.Context, req *filepb.ReadRequest) (*filepb.ReadResponse, error) {
	resp, err := s.files.Read(ctx, req)
	if err == nil || connect.IsWireError(err) {
		return resp, err
	}
	fmt.Fprintf(s.out, "  the service crashed (%v), and the read at offset %d returned an error\n", s.stop(), req.Offset)
	if err := s.start(); err != nil {
		return nil, err
	}
	fmt.Fprintln(s.out, "  a service without the bug took its place, and the client repeats the read")
	return s.files.Read(ctx, req)
}

// start starts a server, and waits until it listens.
func (s *supervised) start(flags ...string) error {
	os.Remove(s.socket) // left by a crash
	s.server = s.command(append([]string{"serve", "-dir", s.dir, "-socket", s.socket}, flags...)...)
	s.server.Stderr = os.Stderr
	output, err := s.server.StdoutPipe()
	if err != nil {
		return err
	}
	if err := s.server.Start(); err != nil {
		return err
	}
	_, err = bufio.NewReader(output).ReadString('\n')
	return err
}

// stop ends the server, and returns its exit status.
func (s *supervised) stop() error {
	if s.server.Process != nil {
		s.server.Process.Kill()
	}
	return s.server.Wait()
}
