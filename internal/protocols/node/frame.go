package node

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"weensydb/internal/base/binread"
	"weensydb/machine"
)

// A frame is what goes over a link; doc.go draws it. Each one says all that there is to
// know, so that a stream and a datagram are the same to who reads it.
type frame struct {
	kind     frameKind
	from, to party
	number   uint64 // of the message; of an acknowledgement, the last message that was taken
	group    uint64 // of the sender: see Config.group
	msg      machine.Msg
}

type frameKind byte

const (
	hello       frameKind = 1 // who are you, and what was the last message that you have taken?
	message     frameKind = 2
	acknowledge frameKind = 3 // the answer to both
)

// A party is one life of a node: the life is a number that grows with every start.
type party struct {
	id   machine.NodeID
	life uint64 // 0: not known
}

// Sizes in bytes.
const (
	maxFrame    = 60_000 // a datagram can carry it
	frameFixed  = 4 + 4 + 6*8
	leastFrame  = frameFixed + 3 + sha256.Size
	maxWord     = 255 // a node's ID, the kind of a message
	frameMagic  = "wP"
	wireVersion = 1
)

// MaxBody is the length of the longest machine.Msg.Body that a link carries, in bytes.
const MaxBody = maxFrame - leastFrame - 3*maxWord

var (
	errFrame   = errors.New("not a peer protocol frame")
	errVersion = errors.New("the frame has an unsupported protocol version")
	errSecret  = errors.New("the frame is corrupt or uses a different secret")
)

// encode appends f to dst, sealed with the secret.
func (f *frame) encode(dst, secret []byte) []byte {
	start := len(dst)
	dst = append(dst, 0, 0, 0, 0)
	dst = append(dst, frameMagic...)
	dst = append(dst, wireVersion, byte(f.kind))
	for _, n := range []uint64{f.from.life, f.to.life, f.number, f.msg.ID, f.msg.Clock, f.group} {
		dst = binary.LittleEndian.AppendUint64(dst, n)
	}
	for _, word := range []string{string(f.from.id), string(f.to.id), f.msg.Kind} {
		dst = append(append(dst, byte(len(word))), word...)
	}
	dst = append(dst, f.msg.Body...)
	binary.LittleEndian.PutUint32(dst[start:], uint32(len(dst)-start+sha256.Size))
	return append(dst, seal(dst[start:], secret)...)
}

// seal is the end of a frame. Without a secret it finds damage only.
func seal(b, secret []byte) []byte {
	mac := hmac.New(sha256.New, secret)
	mac.Write(b)
	return mac.Sum(nil)
}

// parseFrame is the inverse of encode, for one whole frame. The body points into b.
func parseFrame(b, secret []byte) (f frame, err error) {
	if len(b) < leastFrame || len(b) > maxFrame || int(binary.LittleEndian.Uint32(b)) != len(b) || string(b[4:6]) != frameMagic {
		return f, errFrame
	}
	if b[6] != wireVersion {
		return f, fmt.Errorf("%w: %d, not %d", errVersion, b[6], wireVersion)
	}
	end := len(b) - sha256.Size
	if !hmac.Equal(b[end:], seal(b[:end], secret)) {
		return f, errSecret
	}
	f.kind = frameKind(b[7])
	for i, n := range []*uint64{&f.from.life, &f.to.life, &f.number, &f.msg.ID, &f.msg.Clock, &f.group} {
		*n = binary.LittleEndian.Uint64(b[8+8*i:])
	}
	rest := b[frameFixed:end]
	for _, word := range []*string{(*string)(&f.from.id), (*string)(&f.to.id), &f.msg.Kind} {
		if len(rest) == 0 || len(rest) <= int(rest[0]) {
			return f, errFrame
		}
		end := 1 + int(rest[0])
		*word, rest = string(rest[1:end]), rest[end:]
	}
	f.msg.From, f.msg.To, f.msg.Body = f.from.id, f.to.id, rest
	return f, nil
}

// claimedSender returns the sender that a frame names, before anything of it is verified.
func claimedSender(b []byte) machine.NodeID {
	r := binread.Reader{Rest: b}
	r.Bytes(frameFixed)
	return machine.NodeID(r.Bytes(uint64(r.Byte())))
}

// readFrame reads the bytes of one frame from a stream into buffer.
// Before it waits for them it looks whether they can be one, and have room there.
func readFrame(r io.Reader, buffer []byte) ([]byte, error) {
	front := buffer[:6]
	if _, err := io.ReadFull(r, front); err != nil {
		return nil, err
	}
	size := binary.LittleEndian.Uint32(front)
	if size < leastFrame || size > uint32(len(buffer)) || string(front[4:]) != frameMagic {
		return nil, errFrame
	}
	_, err := io.ReadFull(r, buffer[len(front):size])
	return buffer[:size], err
}
