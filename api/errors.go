package api

import (
	"errors"

	"connectrpc.com/connect"
)

// FailureOf returns the Failure that the database has attached to the error of a call, or nil.
func FailureOf(err error) *Failure {
	failed, ok := errors.AsType[*connect.Error](err)
	if !ok {
		return nil
	}
	for _, detail := range failed.Details() {
		value, _ := detail.Value() // nil for a type that this program does not know
		if failure, ok := value.(*Failure); ok {
			return failure
		}
	}
	return nil
}

// NotExecuted reports whether err proves that the attempt had no effect. It says nothing about
// earlier attempts.
func NotExecuted(err error) bool {
	undecodable := connect.CodeOf(err) == connect.CodeInvalidArgument && connect.IsWireError(err)
	return undecodable || FailureOf(err).GetOutcome() == Outcome_OUTCOME_NOT_EXECUTED
}
