package lock

import (
	"crypto/sha256"
	"encoding/binary"
	"strconv"
)

// An Owner is the user that a request ID or the outcome of a transaction belongs to. The zero Owner
// stands for no user: it shares both with everyone.
type Owner uint64

// OwnerOf returns the Owner for a user's name, or 0 for "". Owners are stored, so the function must
// stay the same in all releases. The top bit sorts an owner's effect after its answer in a snapshot.
func OwnerOf(user string) Owner {
	if user == "" {
		return 0
	}
	sum := sha256.Sum256([]byte(user))
	return Owner(binary.BigEndian.Uint64(sum[:]) | 1<<63)
}

// The owner of an answer is logged after the answer, as an Answered effect whose ID is ownerTag and
// the answer's key, and whose Number is the Owner. A release without owners treats that as an answer
// which no request asks for, so it still recognizes a retry after a failover.
const ownerTag = 'U'

// privateIDLen is the maximum length of a result of privateID.
const privateIDLen = 34

// privateID returns an ID that no other owner's request has. A client cannot send a line end.
func (r *Request) privateID() string {
	if r.Owner == 0 || r.ID == "" {
		return r.ID
	}
	sum := sha256.Sum256(append(binary.BigEndian.AppendUint64(nil, uint64(r.Owner)), r.ID...))
	return "\n" + strconv.FormatUint(binary.BigEndian.Uint64(sum[:]), 16) + "." + strconv.FormatUint(binary.BigEndian.Uint64(sum[8:]), 16)
}

// recall returns the answer to an earlier attempt of r, or else the ID to log r under: its own,
// unless another owner is using that.
func (t *Table) recall(r *Request) (a *answer, id string) {
	if r.ID == "" {
		return nil, ""
	}
	if r.Owner != 0 {
		if a = t.answers.known.all[r.key()]; a != nil {
			return a, ""
		}
	}
	a = t.answers.known.all[key(r.Op, r.Names, r.ID)]
	if a != nil && a.owner != r.Owner && a.owner != 0 && r.Owner != 0 {
		return nil, r.privateID()
	}
	return a, r.ID
}

// AppendOwner appends the decision that makes r's Owner that of the ID in d, if there are both. It
// belongs in the record of d's effect, after it.
func (r *Request) AppendOwner(decisions []Decision, d *Decision) []Decision {
	if r.Owner == 0 || d.Effect.ID == "" {
		return decisions
	}
	return append(decisions, Decision{Effect: ownerEffect(key(r.Op, r.Names, d.Effect.ID), r.Owner)})
}

func ownerEffect(key string, o Owner) Effect {
	return Effect{Kind: Answered, ID: string(ownerTag) + key, Number: uint64(o)}
}

// appendOwner is AppendOwner for a snapshot. a may be nil.
func (a *answer) appendOwner(changes []Change, position uint64) []Change {
	if a == nil || a.owner == 0 {
		return changes
	}
	return append(changes, Change{position, ownerEffect(a.key, a.owner)})
}

// amendsAnswer reports whether an Answered effect has the owner or the digest of another answer.
func amendsAnswer(e *Effect) bool { return e.ID[0] == ownerTag || e.ID[0] == digestTag }

// amendAnswer applies such an effect, and reports whether its answer is known.
func (t *Table) amendAnswer(e *Effect) bool {
	a := t.answers.known.all[e.ID[1:]]
	switch {
	case a == nil:
	case e.ID[0] == ownerTag:
		a.owner = Owner(e.Number)
	default:
		a.digest = e.Number
	}
	return a != nil
}
