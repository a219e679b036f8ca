package admin

import (
	"cmp"
	"context"
	"slices"
	"time"

	"weensydb/internal/cluster/transport"
)

// uploadTime is how long the cluster should need for all blocks in flight. On a slow disk or link, more blocks
// would only wait until they time out.
const uploadTime = time.Second

// An Upload sends the blocks of a restore, several at a time, so that round trips and fsyncs overlap. The first
// error ends it. It is not safe for concurrent use.
type Upload struct {
	begun Begun
	life  context.Context
	end   context.CancelFunc

	idle     []*uploadLane
	finished chan *uploadLane
	inFlight int
	window   int // the limit of inFlight
	err      error
}

// An uploadLane is a connection that carries one block at a time.
type uploadLane struct {
	number  int
	session transport.Session
	block   []byte

	// The results of the last block.
	window int // how many blocks the cluster would store within uploadTime
	err    error
}

// NewUpload returns the Upload of a restore that has begun at the same node. The caller must close it.
func (c Client) NewUpload(begun Begun) *Upload {
	lanes := min(max(begun.Lanes, 1), MaxRestoreLanes)
	u := &Upload{begun: begun, finished: make(chan *uploadLane, lanes), window: 1}
	u.life, u.end = context.WithCancel(context.Background())
	for number := range lanes {
		u.idle = append(u.idle, &uploadLane{number: number, session: c.session()})
	}
	return u
}

// Send waits for a lane, and starts to pass a copy of a block to gateway.Loader.Load. The block may exceed
// RestoreBytes by one item. Blocks are stored in any order, unless there is a Wait between them.
func (u *Upload) Send(ctx context.Context, block []byte) error {
	for u.err == nil && (u.inFlight >= u.window || len(u.finished) > 0) {
		u.collect(ctx)
	}
	if u.err != nil {
		return u.err
	}
	last := len(u.idle) - 1 // the most likely one to have a connection
	lane := u.idle[last]
	u.idle = u.idle[:last]
	lane.block = append(lane.block[:0], block...)
	u.inFlight++
	blocks, began := time.Duration(u.inFlight), time.Now()
	go func() {
		lane.err = lane.send(u.life, u.begun)
		lane.window = int(blocks * uploadTime / max(time.Since(began), time.Millisecond))
		u.finished <- lane
	}()
	return nil
}

// Wait returns when all blocks are stored.
func (u *Upload) Wait(ctx context.Context) error {
	for u.err == nil && u.inFlight > 0 {
		u.collect(ctx)
	}
	return u.err
}

// collect waits for the result of one block.
func (u *Upload) collect(ctx context.Context) {
	select {
	case lane := <-u.finished:
		u.idle = append(u.idle, lane)
		u.inFlight--
		u.window = min(max(lane.window, 1), cap(u.finished))
		u.err = cmp.Or(u.err, lane.err)
	case <-ctx.Done():
		u.err = cmp.Or(u.err, ctx.Err())
	}
}

// Close abandons the blocks in flight, and closes the connections.
func (u *Upload) Close() {
	u.end()
	for u.inFlight > 0 {
		u.collect(context.Background())
	}
	for _, lane := range u.idle {
		lane.session.Close()
	}
}

// send sends the lane's block in pieces.
func (l *uploadLane) send(ctx context.Context, begun Begun) error {
	left := len(l.block)
	for piece := range slices.Chunk(l.block, RestoreBytes) {
		left -= len(piece)
		q := PieceRequest{ID: begun.ID, Lane: l.number, Piece: piece, More: left > 0}
		if _, err := SendPiece.NewCall(q).send(ctx, &l.session); err != nil {
			return err
		}
	}
	return nil
}
