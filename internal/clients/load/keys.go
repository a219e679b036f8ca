package load

import (
	"math"
	"math/rand/v2"
)

// keys draws the keys that a worker asks for, as numbers from 0.
type keys struct {
	n      int
	random *rand.Rand
	zipf   *zipf // nil: all alike

	// To fill a server, each key comes once, in order; another worker has those
	// between. A step of 0: at random.
	step, next int
}

func newKeys(c *Config, worker int) *keys {
	k := &keys{n: c.Keys, random: rand.New(rand.NewPCG(c.Seed, uint64(worker)))}
	if c.Zipf > 0 {
		k.zipf = newZipf(c.Keys, c.Zipf)
	}
	return k
}

func (k *keys) draw() uint64 {
	switch {
	case k.step > 0:
		key := k.next
		k.next += k.step
		return uint64(key)
	case k.zipf != nil:
		return k.zipf.draw(k.random)
	}
	return k.random.Uint64N(uint64(k.n))
}

// exhausted holds when a server is full.
func (k *keys) exhausted() bool { return k.step > 0 && k.next >= k.n }

// zipf draws rank r from 1 to n with a probability proportional to r^-s, by
// rejection-inversion (Hörmann and Derflinger 1996): in a time and memory that do
// not depend on n. math/rand's own wants an s above 1, and popularity has less.
type zipf struct {
	n         float64
	s         float64
	from, to  float64 // the area below the curve, shifted by half a rank
	surelyFit float64 // a rank this close to its point of the curve is never rejected
}

func newZipf(n int, s float64) *zipf {
	if s == 1 {
		s += 1e-9 // where the integral has another form
	}
	z := &zipf{n: float64(n), s: s}
	z.from = z.area(1.5) - 1
	z.to = z.area(z.n + 0.5)
	z.surelyFit = 2 - z.at(z.area(2.5)-math.Pow(2, -s))
	return z
}

// area is the integral of x^-s from 1 to x, and at its inverse.
func (z *zipf) area(x float64) float64 { return math.Expm1((1-z.s)*math.Log(x)) / (1 - z.s) }
func (z *zipf) at(area float64) float64 {
	return math.Exp(math.Log1p(area*(1-z.s)) / (1 - z.s))
}

// draw returns a rank, counted from 0.
func (z *zipf) draw(random *rand.Rand) uint64 {
	for {
		area := z.to + random.Float64()*(z.from-z.to)
		x := z.at(area)
		rank := min(max(math.Round(x), 1), z.n)
		if rank-x <= z.surelyFit || area >= z.area(rank+0.5)-math.Pow(rank, -z.s) {
			return uint64(rank) - 1
		}
	}
}
