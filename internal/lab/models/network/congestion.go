package network

// oneSegment is the unit of a window. Fractions let it grow a little with each acknowledgement.
const oneSegment = 100

// congestion limits how many segments a stream may have in flight.
type congestion struct {
	window    int  // cwnd
	threshold int  // ssthresh, where slow start ends; 0 until the first sign of congestion
	additive  bool // see decrease
}

// increase follows an acknowledgement of new data. Slow start doubles the window in each round
// trip. After it, the window grows by one segment per round trip.
func (c *congestion) increase() {
	if c.threshold == 0 || c.window < c.threshold {
		c.window += oneSegment
	} else {
		c.window += oneSegment / c.segments()
	}
}

// decrease follows three duplicate ACKs or a mark. Halving takes more from a larger window, so
// competing windows approach each other. Subtracting a constant preserves their difference.
func (c *congestion) decrease() {
	if c.additive {
		c.window -= oneSegment
	} else {
		c.window /= 2
	}
	c.window = max(c.window, oneSegment)
	c.threshold = max(c.window, 2*oneSegment) // RFC 5681, equation 4
}

// restart follows a timeout: slow start begins again.
func (c *congestion) restart() {
	c.decrease()
	c.window = oneSegment
}

func (c *congestion) segments() int { return c.window / oneSegment }
