package backend

import (
	"crypto/sha256"

	"weensydb/internal/backend/auth"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

// NewReceipt returns the Receipt for a request ID, which is private to user. That is nil on a server
// without users. digest is a hash of the arguments. Both hashes are stored, so their input must stay the
// same in all releases.
//
// A user who cannot write gets no Receipt, and so cannot fill the log and the memory.
func NewReceipt(user *auth.User, grant *auth.Grant, id string, digest []byte) *store.Receipt {
	name := ""
	if user != nil {
		if name = user.Name; !grant.Has(auth.Write) {
			return nil
		}
	}
	sum := sha256.Sum256([]byte(name + ":" + id)) // a user's name has no colon
	return &store.Receipt{ID: lock.ReceiptID(sum[:16]), Digest: [16]byte(digest)}
}

// OwnerOf returns whom the request IDs and transaction outcomes of a user belong to. user may be nil.
func OwnerOf(user *auth.User) lock.Owner {
	if user == nil {
		return 0
	}
	return lock.OwnerOf(user.Name)
}
