package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"sync"
	"time"

	"connectrpc.com/connect"

	"weensydb/client"
	"weensydb/examples/fileservice/filepb"
	"weensydb/naming"
)

const (
	maxRead    = 1 << 20
	maxRequest = 8 << 10
)

// directory implements the service. os.Root keeps paths and symbolic links inside the directory.
type directory struct{ root *os.Root }

// Read returns a part of a file.
func (d directory) Read(_ context.Context, req *filepb.ReadRequest) (*filepb.ReadResponse, error) {
	if req.Offset < 0 || req.Length < 1 || req.Length > maxRead {
		return nil, connect.NewError(connect.CodeInvalidArgument, fmt.Errorf("the offset must be 0 or more, and the length 1 to %d", maxRead))
	}
	if info, err := d.root.Stat(req.Path); errors.Is(err, fs.ErrNotExist) {
		return nil, connect.NewError(connect.CodeNotFound, fmt.Errorf("%q does not exist", req.Path))
	} else if err != nil || !info.Mode().IsRegular() { // opening a named pipe would block
		return nil, connect.NewError(connect.CodePermissionDenied, fmt.Errorf("%q is not a regular file in the directory", req.Path))
	}
	f, err := d.root.Open(req.Path)
	if err != nil {
		return nil, connect.NewError(connect.CodePermissionDenied, fmt.Errorf("%q cannot be opened", req.Path))
	}
	defer f.Close()
	data := make([]byte, req.Length)
	n, err := f.ReadAt(data, req.Offset)
	if err != nil && err != io.EOF {
		return nil, connect.NewError(connect.CodeInternal, fmt.Errorf("%q cannot be read", req.Path))
	}
	return &filepb.ReadResponse{Data: data[:n]}, nil
}

// service returns the implementation for a directory.
func (o options) service(root *os.Root) filepb.FileServiceHandler {
	if o.bug {
		return buggy{directory{root}}
	}
	return directory{root}
}

// serve serves a directory until ctx ends.
func serve(ctx context.Context, o options) error {
	root, err := os.OpenRoot(o.dir)
	if err != nil {
		return err
	}
	defer root.Close()
	_, handler := filepb.NewFileServiceHandler(o.service(root), connect.WithReadMaxBytes(maxRequest))

	network, addr := "tcp", o.listen
	if o.socket != "" {
		network, addr = "unix", o.socket
	}
	listener, err := net.Listen(network, addr)
	if err != nil {
		return err
	}
	defer listener.Close()

	server := &http.Server{Handler: handler, ReadTimeout: callTimeout}
	defer server.Close()
	if o.name != "" {
		db, err := client.Open(client.Config{Addr: o.db})
		if err != nil {
			return err
		}
		defer db.Close()
		r, err := naming.Register(ctx, db, o.name, naming.Endpoint{Addr: listener.Addr().String()})
		if err != nil {
			return err
		}
		defer func() {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			r.Deregister(ctx) // if this fails, the lease expires
		}()
		server.Handler = reportLoad(r, handler)
	}

	fmt.Println("serving on", listener.Addr())
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
		return nil
	}
}

// reportLoad publishes the number of requests in progress.
func reportLoad(r *naming.Registration, next http.Handler) http.Handler {
	var mu sync.Mutex
	var active int
	add := func(n int) {
		mu.Lock()
		defer mu.Unlock()
		active += n
		r.SetLoad(uint32(active))
	}
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		add(1)
		defer add(-1)
		next.ServeHTTP(w, req)
	})
}
