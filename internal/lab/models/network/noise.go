package network

import "weensydb/machine"

// Noise is a cable between two nodes that flips one bit in a quarter of the packets.
type Noise struct {
	Ends    [2]machine.NodeID `json:"-"`
	Headers bool              `json:"-"`          // it also flips sequence and acknowledgement numbers
	Flips   int               `json:"flips_left"` // then the noise ends, like every random fault
}

// Step implements machine.Machine.
func (n *Noise) Step(e machine.Event) (out machine.Effects) {
	p, ok := arrived(e)
	if !ok {
		return out
	}
	dataBits := uint64(8 * len(p.Data))
	bits := dataBits
	if n.Headers {
		bits += 64
	}
	if n.Flips > 0 && bits > 0 && e.Rand%4 == 0 {
		n.Flips--
		switch bit := e.Rand / 4 % bits; {
		case bit < dataBits:
			data := []byte(p.Data)
			data[bit/8] ^= 1 << (bit % 8)
			p.Data = string(data)
			notify(&out, "flips a bit of the data")
		case bit < dataBits+32:
			p.Seq ^= 1 << (bit % 32)
			notify(&out, "flips a bit of the sequence number")
		default:
			p.Ack ^= 1 << (bit % 32)
			notify(&out, "flips a bit of the acknowledgement number")
		}
	}
	to := n.Ends[0]
	if e.Msg.From == to {
		to = n.Ends[1]
	}
	p.sendTo(to, &out)
	return out
}

// State implements machine.Machine.
func (n *Noise) State() any { return *n }

// Clone implements machine.Machine.
func (n *Noise) Clone() machine.Machine { return new(*n) }
