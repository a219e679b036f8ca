// Package generals has the protocols of two problems about agreement.
//
// Two generals (two.go) are both loyal, but their messages may be lost. No protocol lets them agree
// on an attack.
//
// Byzantine generals (army.go) have a reliable, synchronous network, but some are traitors
// (traitor.go). They agree with oral messages (oral.go) if more than two thirds are loyal, and with
// signed messages (signed.go) despite any known number of traitors.
//
// In both problems the generals have synchronized clocks, which the commands Dawn and EndRound represent.
package generals

import "weensydb/machine"

// Order is what generals agree on. It is also the kind of the message that carries it.
type Order string

// The orders. Retreat is the default, for a general who has received no clear order.
const (
	Attack  Order = "ATTACK"
	Retreat Order = "RETREAT"
)

// Decision is the notice that a general has decided.
type Decision struct {
	Order  Order
	Reason string
}

// String is the label in a trace.
func (d Decision) String() string { return "decides " + string(d.Order) + ": " + d.Reason }

func decide(out *machine.Effects, order Order, reason string) Order {
	out.Notify = append(out.Notify, Decision{order, reason})
	return order
}
