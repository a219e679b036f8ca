package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"

	"weensydb/internal/clients/backupreply"
	"weensydb/internal/wire"
)

// Snapshot has every available node write a snapshot to its data directory, so that its log can be truncated. It
// needs the admin right. Config.Timeout limits only the time without progress. If ctx is done, the snapshots may
// still complete.
func (cl *Client) Snapshot(ctx context.Context) error {
	return opError("Snapshot", nil, cl.snapshot(ctx, "snapshot", wire.ReplySnapshot, nil))
}

// Backup writes a consistent snapshot of the whole database to w, with all shards. weensydb.Restore and
// "weensydb restore" create a data directory from the result. It needs the admin right. Config.Timeout limits only
// the time without progress.
//
// Backup waits through a failover until the first byte has arrived. After an error, what it has written is not a
// backup. Unlike "weensydb backup", it neither verifies the checksums nor records the time of the backup.
func (cl *Client) Backup(ctx context.Context, w io.Writer) error {
	return opError("Backup", nil, cl.snapshot(ctx, "backup stream", wire.ReplyBackup, w))
}

// snapshot sends a request over a connection of its own. It copies the bytes after a ReplyBackup to w.
func (cl *Client) snapshot(caller context.Context, request string, want wire.ReplyKind, w io.Writer) error {
	if err := cl.check(caller, nil); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(caller)
	defer cancel()
	defer context.AfterFunc(cl.life, cancel)()
	var copyErr error // is not retried, because w may have a part
	err := cl.acrossFailover(ctx, func() error {
		n, err := cl.connect(ctx, inputRoom)
		if err != nil {
			return err
		}
		defer n.Close()
		defer context.AfterFunc(ctx, func() { n.socket().Close() })()
		size, err := n.askSnapshot(request, want)
		if err == nil && want == wire.ReplyBackup {
			_, copyErr = io.Copy(w, backupreply.NewBody(input{n}, size))
		}
		return err
	})
	if err = cmp.Or(err, copyErr); err != nil {
		return cmp.Or(cl.check(caller, nil), err)
	}
	return nil
}

// askSnapshot sends a request, skips the reports of its progress, and returns the announced size.
func (n *conn) askSnapshot(request string, want wire.ReplyKind) (size int64, err error) {
	const progress = backupreply.Progress + "\r\n"
	var r wire.Reply
	err = n.Ask(wire.AppendLine(nil, backupreply.WithProgress(request, n.Timeout)), &r)
	for errors.Is(err, wire.ErrReply) && bytes.HasPrefix(n.Unread(), []byte(progress)) {
		n.Consume(len(progress))
		err = n.Next(&r)
	}
	if err == nil && (r.Kind != want || int64(r.Number) < 0) {
		err = unexpected(&r)
	}
	return int64(r.Number), err
}

// An input reads the bytes that follow a reply.
type input struct{ *conn }

func (in input) Read(to []byte) (int, error) {
	if len(in.Unread()) == 0 {
		return in.receive(to)
	}
	n := copy(to, in.Unread())
	in.Consume(n)
	return n, nil
}
