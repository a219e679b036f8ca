package rpc

import (
	"crypto/sha256"
	"encoding/base64"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"weensydb/internal/backend"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// checkKeys validates keys and authorizes op on them.
func (c *call) checkKeys(op wire.Op, keys ...[]byte) error {
	for _, key := range keys {
		if refusal := c.limits.CheckKey(key); refusal != nil {
			return failureOf(refusal)
		}
	}
	return c.authorize(op, keys...)
}

// checkNames validates the names of locks or mailboxes and authorizes op on them.
func (c *call) checkNames(op wire.Op, names ...string) error {
	if len(names) == 0 || len(names) > lock.MaxNames {
		return errInvalid("a call needs 1 to %d names", lock.MaxNames)
	}
	keys := make([][]byte, len(names))
	for i, name := range names {
		if refusal := backend.CheckName(name); refusal != nil {
			return failureOf(refusal)
		}
		if keys[i] = []byte(name); slices.Contains(names[:i], name) {
			return errInvalid("a name is given twice")
		}
	}
	return c.authorize(op, keys...)
}

// check applies the rules of a request.
func (c *call) check(req *store.Request) error {
	refusal := c.limits.Check(req)
	if refusal != nil && refusal.Reply == wire.ErrTooLarge {
		c.limits.Gate.TooLarge.Add(1)
	}
	return failureOf(refusal)
}

// checkEnabled fails if a setting has disabled op.
func (c *call) checkEnabled(op wire.Op) error {
	return failureOf(c.limits.CheckCommand(&wire.Request{Op: op}))
}

// checkPrefix validates the prefix of a listing and authorizes it.
func (c *call) checkPrefix(prefix []byte) error {
	if len(prefix) > wire.MaxKeyLen {
		return errInvalid("a prefix may have at most %d bytes", wire.MaxKeyLen)
	}
	return c.authorize(wire.Locks, prefix)
}

// millis converts a duration, rounding up. An unset one is 0, which only an optional one may be.
func millis(field string, d *durationpb.Duration, optional bool) (int64, error) {
	if d == nil && optional {
		return 0, nil
	}
	if d.CheckValid() != nil || d.Seconds < 0 || d.Nanos < 0 || d.Seconds >= lock.MaxTTL/1000 || !optional && d.AsDuration() == 0 {
		return 0, errInvalid("%s must be a positive duration of at most 34 years, such as \"10s\"", field)
	}
	return d.Seconds*1000 + (int64(d.Nanos)+999_999)/1_000_000, nil
}

func duration(ms int64) *durationpb.Duration {
	return durationpb.New(time.Duration(ms) * time.Millisecond)
}

// expiryIn returns when an item with a TTL expires.
func (c *call) expiryIn(ttl *durationpb.Duration) (int64, error) {
	ms, err := millis("ttl", ttl, true)
	if ms == 0 {
		return store.Never, err
	}
	return c.host.Now() + ms, nil
}

// maxExpiry is the end of the year 9999, the latest time that a Timestamp can hold, in Unix ms.
const maxExpiry = 253402300799_999

func timestamp(expiry int64) *timestamppb.Timestamp {
	if expiry == store.Never {
		return nil
	}
	return timestamppb.New(time.UnixMilli(min(expiry, maxExpiry)))
}

// text makes a name from another protocol valid in a string field.
func text(name string) string { return strings.ToValidUTF8(name, "\uFFFD") }

// A mutation is a request that may have an ID.
type mutation interface {
	proto.Message
	GetRequestId() string
}

// receipt returns the Receipt for the ID of m, or nil if m has none.
func (c *call) receipt(m mutation) (*store.Receipt, error) {
	id := m.GetRequestId()
	switch {
	case id == "":
		return nil, nil
	case len(id) > lock.MaxNameLen:
		return nil, errInvalid("a request ID may have at most %d bytes", lock.MaxNameLen)
	case c.limits.Cache:
		return nil, c.needLog("request IDs")
	}
	return backend.NewReceipt(c.User, c.grant, id, digestOf(m.ProtoReflect())), nil
}

// digestOf hashes the type and the arguments of a request. A retry may change only its wait.
func digestOf(m protoreflect.Message) []byte {
	if wait := m.Descriptor().Fields().ByName("wait"); wait != nil {
		m = proto.Clone(m.Interface()).ProtoReflect()
		m.Clear(wait)
	}
	encoded, _ := proto.MarshalOptions{Deterministic: true}.Marshal(m.Interface()) // it was decoded, so it is valid
	h := sha256.New()
	h.Write([]byte(m.Descriptor().Name() + ":"))
	h.Write(encoded)
	return h.Sum(nil)
}

const defaultPageSize, maxPageSize = 100, 1000

func pageSize(wanted uint32) int {
	if wanted == 0 {
		return defaultPageSize
	}
	return int(min(wanted, maxPageSize))
}

var tokens = base64.RawURLEncoding

func errToken() error { return errInvalid("invalid page token") }
