package threads

import "fmt"

// A seat is a philosopher's place at the table.
type seat struct {
	left, right Mutex // the forks
	meals       Var   // of all philosophers
}

// dine takes the left fork first.
func dine(t *Thread, s seat) {
	t.Lock(s.left)
	t.Lock(s.right)
	t.Add(s.meals, 1) // eat
	t.Unlock(s.left)
	t.Unlock(s.right)
}

// dineInOrder takes the fork with the
// lower number first.
func dineInOrder(t *Thread, s seat) {
	t.Lock(min(s.left, s.right))
	t.Lock(max(s.left, s.right))
	t.Add(s.meals, 1) // eat
	t.Unlock(s.left)
	t.Unlock(s.right)
}

// philosophers seats the threads at a round table, with one fork between each two of them.
func philosophers(philosopher func(*Thread, seat)) func(Size) *Program {
	return func(s Size) *Program {
		p := new(Program)
		forks := make([]Mutex, s.Threads)
		for i := range forks {
			forks[i] = p.newMutex(fmt.Sprint("fork ", i+1))
		}
		meals := p.newVar("meals", 0)
		p.spawn(s.Threads, s.Times, func(t *Thread) {
			philosopher(t, seat{forks[t.ID-1], forks[t.ID%len(forks)], meals})
		})
		p.expect("every meal is eaten", "meals", s.Threads*s.Times, meals)
		return p
	}
}
