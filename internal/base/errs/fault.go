package errs

import "errors"

// A Fault is an error of one key, lock or mailbox among those of a call. Its message is that of the cause, because
// the OpError of the call shows the name.
type Fault struct {
	Name string
	error
}

func (f *Fault) Unwrap() error { return f.error }

// At attributes err to name.
func At(name string, err error) error { return &Fault{name, err} }

// AtStep is At for the step at which a transaction has failed, unless the failure concerns the whole transaction.
func AtStep(name string, err error) error {
	for _, own := range []error{ErrAborted, ErrLost, ErrFull, ErrDenied, ErrHeld, ErrKey, ErrTooLarge} {
		if errors.Is(err, own) && err != ErrLargeTransaction {
			return At(name, err)
		}
	}
	return err
}
