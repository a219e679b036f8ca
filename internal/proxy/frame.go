package proxy

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"strconv"

	"weensydb/internal/clients/handshake"
	"weensydb/internal/wire"
)

// A frame is a reply, or one value or statistic of it.
type frame struct {
	head []byte // the line or the header; valid until the next read
	body int    // so many bytes follow
	more bool   // the reply continues

	success, miss bool   // as far as quiet requests depend on it
	refusal       string // an error line, or the equivalent of a binary error about the server or the login
}

func (f *frame) hiddenBy(h hiding) bool {
	return h == hideAll || h == hideMiss && f.miss || h == hideSuccess && f.success
}

// lastLine returns the meaning of a line that ends the connection in place of all remaining replies, or nil.
func (f *frame) lastLine() error {
	switch f.refusal {
	case wire.ErrNotLeader, wire.ErrNoLeader:
		return handshake.ErrNoLeader
	case wire.ErrOutcome:
		return handshake.ErrDeposed
	}
	return nil
}

// readFrame consumes the head of the next frame. Even a node's last line can be in either protocol.
func readFrame(in *bufio.Reader) (frame, error) {
	first, err := in.Peek(1)
	if err != nil {
		return frame{}, err
	}
	if wire.IsPacket(first) {
		return readPacket(in)
	}
	line, err := in.ReadSlice('\n')
	if err != nil {
		return frame{}, err
	}
	f := frame{head: line}
	if len(line) < len("\r\n") {
		return frame{}, wire.ErrReply
	}
	text := line[:len(line)-len("\r\n")]
	word, rest := cutWord(text)
	switch string(word) {
	case "VALUE":
		_, rest = cutWord(rest) // the key
		_, rest = cutWord(rest) // the flags
		f.more = true
		f.body, err = blockSize(rest)
	case "VA":
		f.success = true
		f.body, err = blockSize(rest)
	case "ITEM":
		f.more = true
		f.body = int(wire.BlockSize(line))
	case "STAT":
		f.more = true
	case "HD", "STORED", "DELETED":
		f.success = true
	case "EN":
		f.miss = true
	case "ERROR", "CLIENT_ERROR", "SERVER_ERROR":
		f.refusal = string(text)
	}
	return f, err
}

func cutWord(text []byte) (word, rest []byte) {
	if i := bytes.IndexByte(text, ' '); i >= 0 {
		return text[:i], text[i+1:]
	}
	return text, nil
}

// blockSize returns the size of the value whose length begins text, with its line end.
func blockSize(text []byte) (int, error) {
	word, _ := cutWord(text)
	length, err := strconv.ParseUint(string(word), 10, 31)
	if err != nil {
		return 0, wire.ErrReply
	}
	return int(length) + 2, nil
}

func readPacket(in *bufio.Reader) (frame, error) {
	header, err := in.Peek(headerSize)
	if err != nil {
		return frame{}, err
	}
	body := binary.BigEndian.Uint32(header[8:])
	if body >= 1<<31 {
		return frame{}, wire.ErrReply
	}
	status := binary.BigEndian.Uint16(header[6:])
	hasKey := binary.BigEndian.Uint16(header[2:]) > 0
	f := frame{head: header, body: int(body), success: status == 0, miss: status == statusNotFound}
	f.more = header[1] == opStat && f.success && hasKey
	switch {
	case status == statusAuthError:
		f.refusal = wire.ErrUnauthenticated
	case status == statusUnknown:
		f.refusal = wire.ErrUnknown
	case status == statusNoMemory:
		f.refusal = wire.ErrNoMemory
	case status >= statusServerError:
		whole, err := in.Peek(headerSize + f.body)
		if err != nil {
			return frame{}, err
		}
		f.head, f.refusal = whole[:headerSize], "SERVER_ERROR "+string(whole[headerSize:])
	}
	_, err = in.Discard(headerSize)
	return f, err
}
