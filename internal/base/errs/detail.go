package errs

import "errors"

// Detail returns an error that matches err, with a more specific message.
func Detail(err error, message string) error { return &detailed{err, message} }

type detailed struct {
	err     error
	message string
}

func (d *detailed) Error() string { return d.message }
func (d *detailed) Unwrap() error { return d.err }

// Causes that share an exported error with others.
var (
	ErrOldFormat9       = Detail(ErrOldFormat, "this request needs cluster format 9; run 'weensydb cluster upgrade'")
	ErrLargeTransaction = Detail(ErrTooLarge, "the transaction exceeds the limit of 1,024 keys or 8 MiB; a key that was found missing counts twice")
	ErrManyPrepared     = Detail(ErrNoMemory, "too many transactions are prepared, or they hold too much memory: commit or abort some")
	ErrKeyExists        = Detail(errors.Join(ErrNotStored, ErrExists), "not stored: the key exists")
	ErrNameUsed         = Detail(ErrDecided, "another transaction has or had this name")
)
