package testutil

import (
	"errors"
	"testing"
	"time"
)

// Timeout is how long a test waits for something that must happen. It is long
// enough for a loaded machine; nothing is measured by it.
const Timeout = 30 * time.Second

// Poll calls done until it returns true, and reports whether it did within Timeout.
func Poll(done func() bool) bool {
	const firstPause, maxPause = 50 * time.Microsecond, 5 * time.Millisecond
	deadline := time.Now().Add(Timeout)
	for pause := firstPause; !done(); pause = min(2*pause, maxPause) {
		if time.Now().After(deadline) {
			return false
		}
		time.Sleep(pause)
	}
	return true
}

// Eventually polls a condition, described by what, and ends the test if it does not
// hold within Timeout.
func Eventually(t testing.TB, what string, holds func() bool) {
	t.Helper()
	if !Poll(holds) {
		t.Fatalf("timed out after %v waiting for: %s", Timeout, what)
	}
}

// Retry calls check until it returns nil, and ends the test with the last error if
// it does not within Timeout.
func Retry(t testing.TB, check func() error) {
	t.Helper()
	var err error
	if !Poll(func() bool { err = check(); return err == nil }) {
		t.Fatalf("still failing after %v: %v", Timeout, err)
	}
}

// RetryOn is like Retry, but ends the test at once on an error other than transient.
func RetryOn(t testing.TB, transient error, call func() error) {
	t.Helper()
	Retry(t, func() error {
		err := call()
		if err != nil && !errors.Is(err, transient) {
			t.Fatalf("got %v, want success or %v", err, transient)
		}
		return err
	})
}

// Receive returns the next value of a channel, described by what, and ends the test if
// none arrives within Timeout.
func Receive[T any](t testing.TB, what string, c <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-c:
	case <-time.After(Timeout):
		t.Fatalf("timed out after %v waiting for: %s", Timeout, what)
	}
	return value
}
