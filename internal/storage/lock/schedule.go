package lock

import "container/heap"

// A schedule is a heap of what is due, earliest first; at the same time the
// lowest number first. Each entry knows where it is, so that any can leave.
type schedule[T timed] []T

// A timed thing has a timer, by embedding it.
type timed interface{ when() *timer }

type timer struct {
	due    int64  // ms, by the owner's clock
	number uint64 // a fence, a message's number, or the order of arrival
	index  int32  // in its schedule
	pins   int32  // so many prepared transactions depend on it
}

func (t *timer) when() *timer { return t }

func (s *schedule[T]) add(x T) { heap.Push(s, x) }

func (s *schedule[T]) remove(x T) { heap.Remove(s, int(x.when().index)) }

// Methods for container/heap.

func (s schedule[T]) Len() int { return len(s) }

func (s schedule[T]) Less(i, j int) bool {
	a, b := s[i].when(), s[j].when()
	return a.due < b.due || a.due == b.due && a.number < b.number
}

func (s schedule[T]) Swap(i, j int) {
	s[i], s[j] = s[j], s[i]
	s[i].when().index, s[j].when().index = int32(i), int32(j)
}

func (s *schedule[T]) Push(x any) {
	x.(T).when().index = int32(len(*s))
	*s = append(*s, x.(T))
}

func (s *schedule[T]) Pop() any {
	last := len(*s) - 1
	x := (*s)[last]
	clear((*s)[last:])
	*s = (*s)[:last]
	if cap(*s) > minEntries && last < cap(*s)/4 {
		*s = append(make(schedule[T], 0, 2*last), *s...)
	}
	return x
}
