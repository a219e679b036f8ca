package admin

import (
	"errors"
	"fmt"
)

var (
	// ErrUnsupported means that a node does not know the operation, and has not run it.
	ErrUnsupported = fmt.Errorf("the node lacks the operation: %w", errors.ErrUnsupported)

	// ErrUnprotected is the result of an action that a client has asked of a node which checks its
	// clients less than others do. Nothing has changed.
	ErrUnprotected = errors.New("this node may not administer the cluster")

	// ErrMember is the answer to a permit for a node that is not empty.
	ErrMember = errors.New("it is a member of a cluster")
)

// An Error is a failure that a node reports. Any other error of a call means that no reply has arrived.
type Error struct {
	Text      string
	Temporary bool  // the call may succeed later, as when there is no leader
	Cause     error // may be nil; only a few causes keep their identity between nodes
}

func (e *Error) Error() string { return e.Text }
func (e *Error) Unwrap() error { return e.Cause }

// Temporary marks the failure of a handler as one after which the caller should try again.
func Temporary(err error) error { return &Error{Text: err.Error(), Temporary: true, Cause: err} }

// IsTemporary reports whether err is an Error that is Temporary.
func IsTemporary(err error) bool {
	reported, ok := errors.AsType[*Error](err)
	return ok && reported.Temporary
}

// IsReported reports whether err is an Error, and so shows that the node has answered.
func IsReported(err error) bool {
	_, ok := errors.AsType[*Error](err)
	return ok
}

// IsRefusal reports whether err is an Error that is not Temporary.
func IsRefusal(err error) bool { return IsReported(err) && !IsTemporary(err) }

func unknownOperation(name string) error {
	return &Error{Text: fmt.Sprintf("unknown operation %.60q", name), Cause: ErrUnsupported}
}
