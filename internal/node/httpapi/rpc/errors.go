package rpc

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"connectrpc.com/connect"

	"weensydb/api"
	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
)

var codes = [...]connect.Code{
	api.Reason_REASON_UNSPECIFIED:       connect.CodeInternal,
	api.Reason_REASON_INVALID:           connect.CodeInvalidArgument,
	api.Reason_REASON_NOT_FOUND:         connect.CodeNotFound,
	api.Reason_REASON_EXISTS:            connect.CodeAlreadyExists,
	api.Reason_REASON_CAS_MISMATCH:      connect.CodeAborted,
	api.Reason_REASON_NOT_A_NUMBER:      connect.CodeFailedPrecondition,
	api.Reason_REASON_TOO_LARGE:         connect.CodeInvalidArgument,
	api.Reason_REASON_NO_MEMORY:         connect.CodeResourceExhausted,
	api.Reason_REASON_NO_DISK:           connect.CodeResourceExhausted,
	api.Reason_REASON_BUSY:              connect.CodeAborted,
	api.Reason_REASON_LEASE_LOST:        connect.CodeFailedPrecondition,
	api.Reason_REASON_MAILBOX_FULL:      connect.CodeResourceExhausted,
	api.Reason_REASON_KEY_HELD:          connect.CodeAborted,
	api.Reason_REASON_DECIDED:           connect.CodeFailedPrecondition,
	api.Reason_REASON_REQUEST_ID_REUSED: connect.CodeInvalidArgument,
	api.Reason_REASON_COMPACTED:         connect.CodeOutOfRange,
	api.Reason_REASON_SLOW_WATCHER:      connect.CodeResourceExhausted,
	api.Reason_REASON_OLD_FORMAT:        connect.CodeFailedPrecondition,
	api.Reason_REASON_NO_LOG:            connect.CodeFailedPrecondition,
	api.Reason_REASON_UNAVAILABLE:       connect.CodeUnavailable,
	api.Reason_REASON_CANCELED:          connect.CodeCanceled,
	api.Reason_REASON_UNAUTHENTICATED:   connect.CodeUnauthenticated,
	api.Reason_REASON_DENIED:            connect.CodePermissionDenied,
	api.Reason_REASON_OVERLOADED:        connect.CodeResourceExhausted,
}

// The message of an error begins with its outcome, for clients that do not decode details.
const notExecuted, outcomeUnknown = "not executed: ", "outcome unknown: "

func newError(code connect.Code, f *api.Failure, message string) *connect.Error {
	prefix := notExecuted
	if f.Outcome == api.Outcome_OUTCOME_UNKNOWN {
		prefix = outcomeUnknown
	}
	err := connect.NewError(code, errors.New(prefix+message))
	detail, _ := connect.NewErrorDetail(f) // it has only numbers
	err.AddDetail(detail)
	return err
}

// failure returns the error of a call that was not executed.
func failure(reason api.Reason, format string, args ...any) error {
	return newError(codes[reason], &api.Failure{Outcome: api.Outcome_OUTCOME_NOT_EXECUTED, Reason: reason}, fmt.Sprintf(format, args...))
}

// amend returns err, which came from failure, with a changed detail and more words.
func amend(err error, words string, change func(f *api.Failure)) error {
	failed, f := err.(*connect.Error), api.FailureOf(err)
	change(f)
	return newError(failed.Code(), f, words+strings.TrimPrefix(failed.Message(), notExecuted))
}

// errUnknown turns an error from failure into that of a call which may have taken effect.
func errUnknown(err error) error {
	return amend(err, "", func(f *api.Failure) { f.Outcome = api.Outcome_OUTCOME_UNKNOWN })
}

// errOperation attributes an error from failure to an operation of a transaction, counted from 1.
func errOperation(n int, err error) error {
	return amend(err, fmt.Sprintf("operation %d: ", n), func(f *api.Failure) { f.Operation = uint32(n) })
}

func errInvalid(format string, args ...any) error {
	return failure(api.Reason_REASON_INVALID, format, args...)
}

func errDenied() error { return failure(api.Reason_REASON_DENIED, "permission denied") }

func errStopping() error {
	return failure(api.Reason_REASON_UNAVAILABLE, "the server is stopping or no longer leads")
}

// errInterrupted returns the error of a call that ended early for a cause, without an effect.
func errInterrupted(cause error) error {
	switch {
	case api.FailureOf(cause) != nil:
		return cause
	case errors.Is(cause, context.DeadlineExceeded):
		f := &api.Failure{Outcome: api.Outcome_OUTCOME_NOT_EXECUTED, Reason: api.Reason_REASON_CANCELED}
		return newError(connect.CodeDeadlineExceeded, f, "the deadline has passed")
	}
	return failure(api.Reason_REASON_CANCELED, "the call was canceled")
}

// explainDeadline returns err, or its cause if the deadline has passed while there is no leader.
func (c *call) explainDeadline(err error) error {
	if err == nil || connect.CodeOf(err) != connect.CodeDeadlineExceeded {
		return err
	}
	if router, ok := c.host.Backend.(backend.Router); !ok || router.Connected() {
		return err
	}
	f := &api.Failure{Outcome: api.FailureOf(err).GetOutcome(), Reason: api.Reason_REASON_UNAVAILABLE}
	return newError(connect.CodeUnavailable, f, backend.ErrNoLeader.Error())
}

var errorWriter = connect.NewErrorWriter()

// Refuse answers a call that has not reached a Handler, in the protocol of the request.
func Refuse(w http.ResponseWriter, r *http.Request, reason api.Reason, message string) {
	errorWriter.Write(w, r, failure(reason, "%s", message))
}

// failureOf returns nil if s is nil.
func failureOf(s *backend.Status) error {
	if s == nil {
		return nil
	}
	return failure(api.Reason(api.Reason_value["REASON_"+s.Reason]), "%s", s.Message)
}

// statusError returns the error that the outcome of req stands for, or nil.
func statusError(req *store.Request, out *store.Outcome) error {
	s := backend.StatusOfOutcome(req, out)
	if s.Err == nil {
		return nil
	}
	err := failureOf(s)
	if s.Stage == backend.Unknown {
		return errUnknown(err)
	}
	return err
}
