package testutil

import (
	"errors"
	"testing"
	"time"
)

// Timeout is how long a test waits for something that must happen. It only guards against a hang, so it is long
// enough for an overloaded machine. Use it as it is, also for the timeouts of clients and commands that a test does
// not examine. A timeout or TTL that must not expire during a test has to be longer, such as an hour.
const Timeout = 2 * time.Minute

// virtualTimeout limits the waits of this file in a testing/synctest bubble. Load delays nothing there, so a
// condition that takes longer is a fault of the product.
const virtualTimeout = 30 * time.Second

// InVirtualTime reports whether the caller is in a testing/synctest bubble, whose clock starts in the year 2000.
func InVirtualTime() bool { return time.Now().Year() < 2020 }

func waitLimit() time.Duration {
	if InVirtualTime() {
		return virtualTimeout
	}
	return Timeout
}

// Poll calls done until it returns true, and reports whether it did in time.
func Poll(done func() bool) bool {
	const firstPause, maxPause = 50 * time.Microsecond, 5 * time.Millisecond
	deadline := time.Now().Add(waitLimit())
	for pause := firstPause; !done(); pause = min(2*pause, maxPause) {
		if time.Now().After(deadline) {
			return false
		}
		time.Sleep(pause)
	}
	return true
}

// Eventually polls a condition, described by what, and ends the test if it does not
// hold in time.
func Eventually(t testing.TB, what string, holds func() bool) {
	t.Helper()
	if !Poll(holds) {
		t.Fatalf("timed out after %v waiting for: %s", waitLimit(), what)
	}
}

// Retry calls check until it returns nil, and ends the test with the last error if
// it does not in time.
func Retry(t testing.TB, check func() error) {
	t.Helper()
	var err error
	if !Poll(func() bool { err = check(); return err == nil }) {
		t.Fatalf("still failing after %v: %v", waitLimit(), err)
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
// none arrives in time.
func Receive[T any](t testing.TB, what string, c <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-c:
	case <-time.After(waitLimit()):
		t.Fatalf("timed out after %v waiting for: %s", waitLimit(), what)
	}
	return value
}
