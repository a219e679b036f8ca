package migrate

import (
	"errors"
	"fmt"

	"weensydb/internal/storage/lock"
)

// A messageLine is a message as a line of JSON: what export prints and import reads.
type messageLine struct {
	Kind          string  `json:"kind"` // messageKind
	Mailbox       *string `json:"mailbox,omitempty"`
	MailboxBase64 []byte  `json:"mailbox_base64,omitempty"`
	Number        uint64  `json:"number"`             // it orders the messages of a mailbox
	Until         string  `json:"until,omitempty"`    // the end of its delay
	Delay         int64   `json:"delay_ms,omitempty"` // the full length of that delay
	Body          *string `json:"body,omitempty"`
	BodyBase64    []byte  `json:"body_base64,omitempty"`
}

const messageKind = "message"

var errMessageLine = errors.New("the line is a message")

// newMessageLine converts a lock.Sent or a lock.Enqueued.
func newMessageLine(e *lock.Effect, position uint64) messageLine {
	l := messageLine{Kind: messageKind, Number: e.MessageNumber(position)}
	l.Mailbox, l.MailboxBase64 = TextOrBytes([]byte(e.Names[0]))
	l.Body, l.BodyBase64 = TextOrBytes(e.Body)
	if e.Until != 0 {
		l.Until, l.Delay = TimeText(e.Until), e.TTL
	}
	return l
}

// parseMessageLine is the inverse of newMessageLine, for a line at which parseItemLine has returned errMessageLine.
func parseMessageLine(line []byte) (*lock.Effect, error) {
	l := messageLine{Delay: lock.MaxTTL}
	if err := decodeLine(line, &l); err != nil {
		return nil, err
	}
	mailbox, err := either("mailbox", l.Mailbox, l.MailboxBase64)
	if err != nil {
		return nil, err
	}
	e := &lock.Effect{Names: []string{string(mailbox)}, Number: l.Number}
	if e.Body, err = either("body", l.Body, l.BodyBase64); err != nil {
		return nil, err
	}
	if l.Until != "" {
		until, err := parseExpiry(l.Until)
		if err != nil {
			return nil, fmt.Errorf("invalid until %q: expected a time such as 2026-01-31T12:00:00Z", l.Until)
		}
		e.Until, e.TTL = until.UnixMilli(), l.Delay
	}
	return e, nil
}
