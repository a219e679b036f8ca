package backend

// Await blocks until barrier is stable, or returns an error from w.
func Await(b Backend, barrier uint64, w Waiter) error {
	if b.Stable() >= barrier {
		return nil
	}
	return newBarrierWait().await(b, barrier, w)
}

// A barrierWait waits for one barrier after another, without an allocation for each.
type barrierWait struct {
	backend Backend
	barrier uint64
	stable  chan struct{} // holds one token
	wake    func()
}

func newBarrierWait() *barrierWait {
	s := &barrierWait{stable: make(chan struct{}, 1)}
	s.wake = func() {
		if s.backend.Stable() >= s.barrier { // see Term.WhenStable
			s.stable <- struct{}{}
		}
	}
	return s
}

// await is Await. After an error, s must not be used again, because the backend may still call wake.
func (s *barrierWait) await(b Backend, barrier uint64, w Waiter) error {
	s.backend, s.barrier = b, barrier
	b.WhenStable(barrier, s.wake)
	return w.Wait(ForBarrier, s.stable)
}
