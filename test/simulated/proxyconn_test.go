//go:build integration

package simulated

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"weensydb/internal/testutil/linear"
	"weensydb/internal/wire"
)

// A codec is one of memcached's protocols, for requests on items. Op.NoReply selects the quiet form.
type codec interface {
	// encode returns a pipeline whose last request has a reply.
	encode(ops []linear.Op) []byte

	// read returns the answer to ops[i]. For a quiet request, it waits for the reply to a later one.
	read(in *bufio.Reader, ops []linear.Op, i int) (linear.Answer, error)
}

// errRefusal is an error reply that says that a request was not executed, and that no library misreads.
var errRefusal = errors.New("refused")

// judgeError interprets an error reply. libmemcached reports one to its gets as a miss.
func judgeError(line string, readsAsMiss bool) error {
	switch {
	case readsAsMiss:
		return fmt.Errorf("%w: an outage reads as a miss: %s", linear.ErrUnexpected, line)
	case slices.Contains([]string{wire.ErrShard, wire.ErrShardBusy, wire.ErrOverloaded}, line):
		return fmt.Errorf("%w: %s", errRefusal, line)
	}
	return fmt.Errorf("%w: %s", linear.ErrUnexpected, line)
}

// textCodec speaks the classic and the meta commands. A quiet meta command must be one that cannot fail.
type textCodec struct{}

func (textCodec) encode(ops []linear.Op) (requests []byte) {
	for _, op := range ops {
		request := op.Encode()
		if op.NoReply && op.Dialect == linear.Meta {
			request = strings.Replace(request, "\r\n", " q\r\n", 1)
		}
		requests = append(requests, request...)
	}
	if ops[len(ops)-1].NoReply {
		requests = append(requests, "mn\r\n"...)
	}
	return requests
}

func (textCodec) read(in *bufio.Reader, ops []linear.Op, i int) (linear.Answer, error) {
	op := ops[i]
	first, err := in.Peek(2)
	switch {
	case err != nil:
		return linear.Answer{}, err
	case op.NoReply && i < len(ops)-1:
		return linear.Answer{Unknown: true}, nil
	case op.NoReply, string(first) == "SE":
		line, err := linear.ReadLine(in)
		if err == nil && line != "MN" {
			err = judgeError(line, op.Verb == linear.Get && op.Dialect == linear.Classic)
		}
		return linear.Answer{Unknown: true}, err
	}
	got, err := op.ReadAnswer(in)
	return got, wholeReply(err)
}

// wholeReply interprets an error that has followed the beginning of a reply.
func wholeReply(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("%w: it is incomplete: %v", linear.ErrUnexpected, err)
	}
	return err
}

// binaryCodec numbers the requests of a pipeline in their opaque field.
type binaryCodec struct{}

const binaryHeader = 24

func (binaryCodec) encode(ops []linear.Op) (requests []byte) {
	for i, op := range ops {
		var opcode, quietOpcode byte
		var extras []byte
		switch {
		case op.Verb == linear.Get:
			opcode, quietOpcode = 0x0c, 0x0d
		case op.Verb == linear.Remove:
			opcode, quietOpcode = 0x04, 0x14
		case op.Verb == linear.Count:
			opcode, quietOpcode = 0x05, 0x15
			extras = binary.BigEndian.AppendUint64(nil, op.Delta)
			extras = binary.BigEndian.AppendUint64(extras, 0)
			extras = binary.BigEndian.AppendUint32(extras, 0xffffffff) // a miss creates no item
		case op.Mode == linear.ModeAdd:
			opcode, quietOpcode, extras = 0x02, 0x12, make([]byte, 8)
		default:
			opcode, quietOpcode, extras = 0x01, 0x11, make([]byte, 8)
		}
		if op.NoReply {
			opcode = quietOpcode
		}
		requests = append(requests, numberedPacket(opcode, i, op.Token, extras, op.KeyName(), op.Value)...)
	}
	if ops[len(ops)-1].NoReply {
		requests = append(requests, numberedPacket(0x0a, len(ops), 0, nil, "", "")...)
	}
	return requests
}

func numberedPacket(opcode byte, number int, token uint64, extras []byte, key, value string) []byte {
	header := make([]byte, binaryHeader)
	header[0], header[1], header[3], header[4] = 0x80, opcode, byte(len(key)), byte(len(extras))
	binary.BigEndian.PutUint32(header[8:], uint32(len(extras)+len(key)+len(value)))
	binary.BigEndian.PutUint32(header[12:], uint32(number))
	binary.BigEndian.PutUint64(header[16:], token)
	return slices.Concat(header, extras, []byte(key), []byte(value))
}

func (binaryCodec) read(in *bufio.Reader, ops []linear.Op, i int) (got linear.Answer, err error) {
	op := ops[i]
	header, err := in.Peek(binaryHeader)
	if err != nil {
		return got, err
	}
	switch number := int(binary.BigEndian.Uint32(header[12:])); {
	case number == i:
		got, err = readPacket(in, op)
	case number < i || !op.NoReply:
		err = fmt.Errorf("%w: the reply to request %d, for %d", linear.ErrUnexpected, number, i)
	case op.Verb == linear.Get:
		got.Status = linear.NotFound
	}
	if err == nil && op.NoReply && i == len(ops)-1 {
		_, err = in.Discard(binaryHeader) // the reply to the no-op
	}
	return got, err
}

func readPacket(in *bufio.Reader, op linear.Op) (got linear.Answer, err error) {
	header := make([]byte, binaryHeader)
	io.ReadFull(in, header) // the caller has seen it
	body := make([]byte, binary.BigEndian.Uint32(header[8:]))
	if _, err := io.ReadFull(in, body); err != nil {
		return got, wholeReply(err)
	}
	key, value := string(body[header[4]:][:header[3]]), body[header[4]+header[3]:]
	switch status := binary.BigEndian.Uint16(header[6:]); {
	case key != "" && key != op.KeyName():
		err = fmt.Errorf("%w: the key %s", linear.ErrUnexpected, key)
	case status == 0 && op.Verb == linear.Get:
		got.Value, got.Token = new(string(value)), binary.BigEndian.Uint64(header[16:])
	case status == 0 && op.Verb == linear.Count:
		got.Value = new(strconv.FormatUint(binary.BigEndian.Uint64(value), 10))
	case status == 0:
	case status == 1:
		got.Status = linear.NotFound
	case status == 2 && op.Mode == linear.ModeAdd:
		got.Status = linear.NotStored
	case status == 2:
		got.Status = linear.Exists
	default:
		err = judgeError("SERVER_ERROR "+string(value), op.Verb == linear.Get || op.NoReply)
	}
	return got, err
}
