package byzantine

import "weensydb/machine"

// Liar returns a faulty version of r, for teaching and testing. As the primary, it proposes a
// different request to each backup. It also gives clients wrong results, and falsifies the
// decisions in a state transfer. It signs all of this with its own key.
func Liar(r *Replica) machine.Compactor { return liar{r} }

type liar struct{ *Replica }

func (l liar) Clone() machine.Machine { return liar{l.Replica.Clone().(*Replica)} }

func (l liar) Step(e machine.Event) machine.Effects {
	out := l.Replica.Step(e)
	for i, sent := range out.Send {
		m := decode(sent.Body)
		switch m.kind {
		case prePrepare:
			if sent.To == l.ids[(l.self+1)%l.n] {
				continue // one backup gets the real request
			}
			invented := l.sign(message{header: header{kind: request, number: m.seq}, value: "lie for " + string(sent.To)})
			m.digest, m.requests = invented.hash(), []*message{invented}
		case reply:
			m.number++
		case state:
			m.parts[0].value = "lie"
		default:
			continue
		}
		out.Send[i].Body = l.sign(*m).encode()
	}
	return out
}
