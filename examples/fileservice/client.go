package main

import (
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"time"

	"connectrpc.com/connect"

	"weensydb/client"
	"weensydb/examples/fileservice/filepb"
	"weensydb/naming"
)

const (
	chunk       = 64 << 10
	callTimeout = 10 * time.Second
	attempts    = 3
)

// copyFile writes a file to out. It does not know where the service runs.
func copyFile(ctx context.Context, out io.Writer, files filepb.FileServiceClient, path string) error {
	for offset := int64(0); ; offset += chunk {
		resp, err := files.Read(ctx, &filepb.ReadRequest{Path: path, Offset: offset, Length: chunk})
		if err != nil {
			return err
		}
		if _, err := out.Write(resp.Data); err != nil || len(resp.Data) < chunk {
			return err
		}
	}
}

// bind returns the service in one of three ways, and a function that releases it.
func bind(o options) (filepb.FileServiceClient, func(), error) {
	switch {
	case o.dir != "": // in process: the implementation itself
		root, err := os.OpenRoot(o.dir)
		return o.service(root), func() { root.Close() }, err

	case o.socket != "": // in another process on this machine
		transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", o.socket)
		}}
		return stub(transport, "localhost"), transport.CloseIdleConnections, nil

	default: // anywhere, by name
		db, err := client.Open(client.Config{Addr: o.db})
		if err != nil {
			return nil, nil, err
		}
		transport := &naming.Transport{DB: db}
		return stub(transport, o.name), func() { transport.Close(); db.Close() }, nil
	}
}

// stub returns the generated client. It sends Read as a GET, so naming.Transport may repeat it on another server.
func stub(transport http.RoundTripper, host string) filepb.FileServiceClient {
	return filepb.NewFileServiceClient(&http.Client{Transport: transport, Timeout: callTimeout}, "http://"+host,
		connect.WithHTTPGet(), connect.WithReadMaxBytes(2*maxRead), connect.WithInterceptors(connect.UnaryInterceptorFunc(retry)))
}

// retry repeats a call whose server hangs or dies in the middle of its response, which no transport
// can hide. This is safe only because Read is idempotent.
func retry(next connect.UnaryFunc) connect.UnaryFunc {
	return func(ctx context.Context, req connect.AnyRequest) (resp connect.AnyResponse, err error) {
		for range attempts {
			if resp, err = next(ctx, req); err == nil || connect.IsWireError(err) {
				break
			}
		}
		return resp, err
	}
}
