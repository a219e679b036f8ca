package rpc

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"weensydb/internal/storage/store"
)

// maxFields is more than a valid request has. An element of a list takes 2 bytes in a message and
// many times that in memory, so the codecs count them before they decode.
const maxFields = 16 * store.MaxRequests

var errManyFields = fmt.Errorf("a request may have at most %d fields and list elements", maxFields)

// protoCodec is the binary encoding.
type protoCodec struct{}

func (protoCodec) Name() string { return "proto" }

func (protoCodec) Marshal(m any) ([]byte, error) { return proto.Marshal(m.(proto.Message)) }

func (protoCodec) MarshalAppend(dst []byte, m any) ([]byte, error) {
	return proto.MarshalOptions{}.MarshalAppend(dst, m.(proto.Message))
}

func (protoCodec) Unmarshal(data []byte, m any) error {
	for rest, fields := data, 0; len(data) > maxFields && len(rest) > 0; fields++ { // requests have lists only at the top
		_, _, n := protowire.ConsumeField(rest)
		if n < 0 {
			return protowire.ParseError(n)
		}
		if rest = rest[n:]; fields == maxFields {
			return errManyFields
		}
	}
	return proto.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(data, m.(proto.Message))
}

// jsonCodec is the JSON encoding. It rejects unknown fields, because a misspelled condition or
// request ID would otherwise be ignored.
type jsonCodec struct{ name string }

func (c jsonCodec) Name() string { return c.name }

func (jsonCodec) Marshal(m any) ([]byte, error) { return protojson.Marshal(m.(proto.Message)) }

func (jsonCodec) Unmarshal(data []byte, m any) error {
	if len(data) == 0 {
		return nil
	}
	if countCommas(data) >= maxFields {
		return errManyFields
	}
	if err := protojson.Unmarshal(data, m.(proto.Message)); err != nil {
		return explainJSON(err, m.(proto.Message))
	}
	return nil
}

// countCommas counts the commas of a JSON text outside its strings.
func countCommas(data []byte) (n int) {
	quoted := false
	for i := 0; i < len(data); i++ {
		switch c := data[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case c == ',' && !quoted:
			n++
		}
	}
	return n
}
