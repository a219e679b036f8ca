package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/listen"
)

// callerTime is how long somebody who has connected may take to show that it is a peer, and
// a peer to take an answer.
const callerTime = 10 * time.Second

// listen opens the node's listener. serve answers peers until it is closed.
func (n *Node) listen(at address) (l io.Closer, serve func(), err error) {
	if at.network == "udp" {
		conn, err := net.ListenPacket(at.network, at.place)
		return conn, func() { n.serveDatagrams(conn) }, err
	}
	var streams net.Listener
	if at.network == "unix" {
		streams, err = listen.Unix(at.place)
	} else {
		streams, err = net.Listen(at.network, at.place)
	}
	return streams, func() { n.serveStreams(streams) }, err
}

func (n *Node) serveDatagrams(conn net.PacketConn) {
	buffer := make([]byte, maxFrame+1) // a longer one is cut, and then none
	for {
		size, from, err := conn.ReadFrom(buffer)
		if err != nil {
			if !n.goesOn(err) {
				return
			}
			continue
		}
		_, answer, err := n.answer(buffer[:size])
		if err != nil {
			n.complain(from, err)
		}
		if answer != nil {
			conn.WriteTo(answer, from) // if it is lost the peer asks again
		}
	}
}

func (n *Node) serveStreams(l net.Listener) {
	for {
		conn, err := l.Accept()
		if err == nil {
			n.running.Go(func() { n.serveStream(conn) })
		} else if !n.goesOn(err) {
			return
		}
	}
}

// goesOn pauses after an error of the listener: there may be no descriptors left. It returns
// false when the node has ended.
func (n *Node) goesOn(err error) bool {
	if n.alive.Err() == nil {
		n.config.Logger.Error("the listener reported an error", "err", err)
	}
	return chans.Sleep(n.alive, maxPause)
}

// serveStream answers the frames of a connection, and closes it if something else comes.
func (n *Node) serveStream(conn net.Conn) {
	defer conn.Close()
	defer context.AfterFunc(n.alive, func() { conn.Close() })()
	n.callers.add(conn)
	defer n.callers.remove(conn)
	conn.SetReadDeadline(time.Now().Add(callerTime))
	buffer := make([]byte, maxFrame)
	for first := true; ; first = false {
		b, err := readFrame(conn, buffer)
		var f frame
		var answer []byte
		if err == nil {
			f, answer, err = n.answer(b)
		}
		if first && err == nil {
			n.callers.isPeer(conn, f.from.id)
			conn.SetReadDeadline(time.Time{})
		}
		conn.SetWriteDeadline(time.Now().Add(callerTime))
		_, unheard := conn.Write(answer)
		if err != nil {
			n.complain(conn.RemoteAddr(), err)
		}
		if err != nil || unheard != nil {
			return // a peer asks again on another connection
		}
	}
}

// answer has the loop take a frame, and returns the acknowledgement. With an error there may
// be an answer, too: one from which the sender learns what is wrong.
func (n *Node) answer(b []byte) (f frame, answer []byte, err error) {
	f, err = n.open(b)
	if errors.Is(err, errNodes) && f.kind != acknowledge { // two nodes could answer each other for ever
		return f, n.seal(&frame{kind: acknowledge, to: f.from}), err
	}
	if err != nil {
		return f, nil, err
	}
	if f.kind != hello && f.kind != message {
		return f, nil, errFrame
	}
	if f.kind == hello {
		chans.Signal(n.links[f.from.id].soon)
	}
	var taken frame
	if err := n.call(func() { taken = n.receive(&f) }); err != nil {
		return f, nil, err
	}
	return f, n.seal(&taken), nil
}

// seal makes the bytes of a frame of this node.
func (n *Node) seal(f *frame) []byte {
	f.from, f.group = party{n.config.ID, n.life}, n.group
	secret, _ := n.config.secret(f.to.id) // the receiver is configured, or was authenticated
	return f.encode(nil, secret)
}

// open reads a frame that a peer has made for this node.
func (n *Node) open(b []byte) (frame, error) {
	secret, ok := n.config.secret(claimedSender(b))
	if !ok {
		return frame{}, errSecret
	}
	f, err := parseFrame(b, secret)
	switch {
	case err != nil:
		return f, err
	case f.group != n.group:
		return f, fmt.Errorf("%w: node %s has different members or settings than node %s", errNodes, f.from.id, n.config.ID)
	case f.to.id != n.config.ID || n.links[f.from.id] == nil:
		return f, fmt.Errorf("%w: node %s expects node %s at the address of node %s", errNodes, f.from.id, f.to.id, n.config.ID)
	case f.to.life > n.life && n.config.LinkSecrets != nil: // an untrusted peer must not be able to stop this node
		return f, fmt.Errorf("node %s claims that %w", f.from.id, ErrReplaced)
	case f.to.life > n.life:
		n.end(ErrReplaced)
		return f, ErrReplaced
	}
	return f, nil
}

var errNodes = errors.New("the node configurations do not match")

// complainEvery is how often a log hears of callers at most: a stranger can come again at once.
const complainEvery = time.Minute

// complain logs why a caller was not served, unless it has just left.
func (n *Node) complain(from net.Addr, err error) {
	var network net.Error
	if errors.Is(err, io.EOF) || errors.As(err, &network) || n.alive.Err() != nil {
		return
	}
	last, now := n.complained.Load(), int64(time.Since(epoch))
	if (last == 0 || now > last+int64(complainEvery)) && n.complained.CompareAndSwap(last, now) {
		n.config.Logger.Warn("rejected a connection", "from", from.String(), "err", err)
	}
}
