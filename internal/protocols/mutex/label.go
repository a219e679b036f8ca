package mutex

import "strconv"

// String returns the label of the command in a trace.
func (a Acquire) String() string { return "acquire " + a.Lock }

// String returns the label of the command in a trace.
func (r Release) String() string { return "release " + r.Lock }

// String returns the label of the notice in a trace.
func (g Granted) String() string {
	if g.Fence == 0 { // from an algorithm without fencing tokens
		return "granted " + g.Lock
	}
	return "granted " + g.Lock + ", fencing token " + strconv.FormatUint(g.Fence, 10)
}

// String returns the label of the notice in a trace.
func (l Lost) String() string {
	if l.Why == nil {
		return "lost " + l.Lock
	}
	return "lost " + l.Lock + ": " + l.Why.Error()
}
