package threads

import "fmt"

const ballsConserved = "the balls are conserved"

type player struct {
	mutex Mutex // guards balls
	balls Var
}

// ballGame has two players with one ball each. Odd threads pass from player 2 to player 1, and
// even threads the other way.
func ballGame(pass func(t *Thread, from, to player)) func(Size) *Program {
	return func(s Size) *Program {
		p := new(Program)
		var players [2]player
		for i := range players {
			players[i] = player{p.newMutex(fmt.Sprint("player ", i+1)), p.newVar(fmt.Sprint("balls of ", i+1), 1)}
		}
		p.spawn(s.Threads, s.Times, func(t *Thread) { pass(t, players[t.ID%2], players[1-t.ID%2]) })
		p.expect(ballsConserved, "balls", 2, players[0].balls, players[1].balls)
		return p
	}
}

// move passes one of from's n balls.
// The caller holds both mutexes.
func move(t *Thread, from, to player, n int) {
	t.Store(from.balls, n-1)
	t.Add(to.balls, 1)
}

// sourceFirst locks the destination
// once it has seen a ball.
func sourceFirst(t *Thread, from, to player) {
	t.Lock(from.mutex)
	n := t.Load(from.balls)
	if n > 0 {
		t.Lock(to.mutex)
		move(t, from, to, n)
		t.Unlock(to.mutex)
	}
	t.Unlock(from.mutex)
}

// lockDestinationFirst only mirrors sourceFirst: opposite
// passes still lock in opposite orders.
func lockDestinationFirst(t *Thread, from, to player) {
	t.Lock(to.mutex)
	t.Lock(from.mutex)
	n := t.Load(from.balls)
	if n > 0 {
		move(t, from, to, n)
	}
	t.Unlock(from.mutex)
	t.Unlock(to.mutex)
}

// destinationFirst knows both players
// at the start, and locks by number.
func destinationFirst(t *Thread, from, to player) {
	t.Lock(min(from.mutex, to.mutex))
	t.Lock(max(from.mutex, to.mutex))
	n := t.Load(from.balls)
	if n > 0 {
		move(t, from, to, n)
	}
	t.Unlock(to.mutex)
	t.Unlock(from.mutex)
}

// releaseAndRecheck unlocks if the destination is first
// in lock order, and then counts the balls again.
func releaseAndRecheck(t *Thread, from, to player) {
	t.Lock(from.mutex)
	n := t.Load(from.balls)
	if n > 0 {
		if from.mutex < to.mutex {
			t.Lock(to.mutex)
		} else {
			t.Unlock(from.mutex)
			t.CountRetry()
			t.Lock(to.mutex)
			t.Lock(from.mutex)
			n = t.Load(from.balls)
		}
		if n > 0 {
			move(t, from, to, n)
		}
		t.Unlock(to.mutex)
	}
	t.Unlock(from.mutex)
}

// maxAttempts limits tryLock. Threads that keep failing in step are in a livelock, which backing
// off makes unlikely but not impossible.
const maxAttempts = 3

// tryLock retries a pass that does not wait for the
// destination. Its last resort is the lock order.
func tryLock(t *Thread, from, to player) {
	for range maxAttempts {
		if tryPass(t, from, to) {
			return
		}
		t.CountRetry()
		t.Backoff()
	}
	destinationFirst(t, from, to)
}

// tryPass never waits while it holds a mutex. It reports
// false if the destination is locked.
func tryPass(t *Thread, from, to player) bool {
	t.Lock(from.mutex)
	n := t.Load(from.balls)
	if n > 0 {
		if !t.TryLock(to.mutex) {
			t.Unlock(from.mutex)
			return false
		}
		move(t, from, to, n)
		t.Unlock(to.mutex)
	}
	t.Unlock(from.mutex)
	return true
}
