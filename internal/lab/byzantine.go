package lab

import (
	"weensydb/internal/lab/models/generals"
	"weensydb/sim"
)

func byzantineGenerals() *Protocol {
	return &Protocol{
		Name:   "byzantine",
		Title:  "Byzantine generals: agreement despite traitors, with oral or signed messages",
		Leases: true,
		Facts: []Fact{
			{"states", "The commander c gives an order. The numbered lieutenants relay what they receive, and decide after m+1 " +
				"rounds of 10 ms. IC1: all loyal lieutenants decide the same. IC2: if the commander is loyal, they decide his order."},
			{"messages", "ATTACK or RETREAT, with the path that the order has taken: c:1 means that 1 says that c gave it. " +
				"In OM(m), a missing message counts as RETREAT. In SM(m), each general of the path signs with Ed25519."},
			{"cost", "OM(m): (n-1) + (n-1)(n-2) + ... with m+1 terms; 9 messages for n=4 and m=1, 156 for n=7 and m=2, and " +
				"3,609 for n=10 and m=3. SM(m): (n-1)² messages if all are loyal."},
			{"failure model", "Up to m traitors send anything or nothing. A crashed general counts as a traitor. The network is " +
				"synchronous: a message arrives within its round, and the receiver knows the sender."},
			{"limitations", "OM(m) needs n >= 3m+1, and its cost grows exponentially with m. SM(m) needs n >= m+2. Both algorithms " +
				"fail with more than m traitors, and both mistake a late message for a traitor's silence."},
			{"remedy", "In a synchronous network, signatures remove the limit of one third. If messages can be late, the limit " +
				"holds even with signatures: PBFT then remains safe, with 3f+1 replicas."},
			{"source", "L. Lamport, R. Shostak and M. Pease, The Byzantine Generals Problem, ACM Transactions on Programming " +
				"Languages and Systems 4(3), 1982."},
		},
		Scenarios: []Scenario{
			{
				Name: "fault-free", Line: "OM(1) with four loyal generals",
				Lesson: "The commander sends his order to three lieutenants, and each relays it to the other two: 9 messages. " +
					"Each lieutenant then takes the majority of three orders. Any one general may crash.",
				World: in(withDeath(timely), costs(campaign{n: 4, m: 1}.world(), 9, 0), ""),
			},
			{
				Name: "lying-lieutenant", Line: "OM(1): a lieutenant misreports the order and is outvoted",
				Lesson: "The commander orders ATTACK, and lieutenant 3 tells the others that he ordered RETREAT. Each loyal " +
					"lieutenant has two votes for ATTACK and one for RETREAT, and attacks.",
				World: in(timely, campaign{n: 4, m: 1, traitors: treason{"3": {sayRetreat}}}.world(), ""),
			},
			{
				Name: "lying-commander", Line: "OM(1): the commander gives different orders",
				Lesson: "The commander sends ATTACK to lieutenants 1 and 2, and RETREAT to 3. After the exchange all three hold " +
					"the same votes, so they decide the same. IC2 demands nothing, because the commander is a traitor.",
				World: in(timely, campaign{n: 4, m: 1, traitors: treason{generals.Commander: {sayAttack, sayAttack, sayRetreat}}}.world(), ""),
			},
			{
				Name: "every-lie", Line: "OM(1): each seed is one of the 162 cases of four generals",
				Lesson: "In place of each message, a traitor sends ATTACK, RETREAT, both or nothing. That gives 64 cases for the " +
					"commander, 96 for three lieutenants and two orders, and 2 without a traitor. Any 162 consecutive seeds " +
					"cover them all.",
				World: in(timely, campaign{n: 4, m: 1}.bySeed(campaign.nthCase), ""),

				Unexplorable: seededTraitors,
			},
			{
				Name: "seven-generals", Line: "OM(2): each seed draws two traitors and their lies",
				Lesson: "Two traitors need seven generals and three rounds. In round 3 the lieutenants relay what they were told " +
					"in round 2, and then take majorities of majorities. Loyal generals would send 156 messages.",
				World: in(timely, campaign{n: 7, m: 2}.bySeed(campaign.sample), ""),

				Unexplorable: seededTraitors,
			},
			{
				Name: "three-generals", Line: "OM(1): one traitor among three defeats oral messages",
				Lesson: "The commander orders ATTACK, and lieutenant 2 claims that he ordered RETREAT. Lieutenant 1 would receive " +
					"the same messages if 2 were loyal and the commander had lied. He cannot tell the two cases apart, and " +
					"disobeys a loyal commander. The scenario three-lying-commander is the other case, and forgery cures this with signatures.",
				World: in(timely, campaign{n: 3, m: 1, traitors: treason{"2": {sayRetreat}}}.world(), loyalObey),
			},
			{
				Name: "three-lying-commander", Line: "OM(1): to lieutenant 1, a lying commander looks like a lying lieutenant",
				Lesson: "The commander sends ATTACK to lieutenant 1 and RETREAT to lieutenant 2, who relays it truthfully. Lieutenant 1 " +
					"receives exactly what he receives in three-generals, so he decides the same: RETREAT. Here that is correct. A rule " +
					"that made him obey the commander there would make him attack here, while lieutenant 2, by the same rule, retreats.",
				World: in(timely, campaign{n: 3, m: 1, traitors: treason{generals.Commander: {sayAttack, sayRetreat}}}.world(), ""),
			},
			{
				Name: "too-many-traitors", Line: "OM(1): two traitors split the loyal lieutenants",
				Lesson: "The commander and lieutenant 3 both tell 1 ATTACK and 2 RETREAT. Each loyal lieutenant is given a " +
					"different majority.",
				World: in(timely, campaign{n: 4, m: 1, traitors: treason{
					generals.Commander: {sayAttack, sayRetreat, sayAttack}, "3": {sayAttack, sayRetreat},
				}}.world(), loyalAgree),
			},
			{
				Name: "late-message", Line: "OM(1): a late message has the effect of a second traitor",
				Lesson: "Lieutenant 3 lies, as in lying-lieutenant, and the commander's order reaches lieutenant 1 after round 1 " +
					"has ended. Lieutenant 1 uses the default, RETREAT, which now has the majority. The algorithm is correct " +
					"only on a synchronous network.",
				Faults: "delay c->1 ATTACK 1 by 12ms",
				World:  in(sim.Model{Delay: 2 * roundLength}, campaign{n: 4, m: 1, traitors: treason{"3": {sayRetreat}}}.world(), loyalObey),
			},
			{
				Name: "signed", Line: "SM(2) with four loyal generals",
				Lesson: "The commander signs his order, and each lieutenant adds a signature and relays it: (n-1)² = 9 messages. " +
					"Only a new order is relayed, so round 3 is silent. Any two of the four generals may crash.",
				World: in(sim.Model{Delay: timely.Delay, Synchronous: true, Deaths: 2}, costs(campaign{n: 4, m: 2, signed: true}.world(), 9, 0), ""),
			},
			{
				Name: "forgery", Line: "SM(1): three generals agree, because a forged order is rejected",
				Lesson: "Lieutenant 2 claims that the commander ordered RETREAT, as in three-generals. He has only the " +
					"commander's signature for ATTACK, so lieutenant 1 rejects the message and obeys.",
				World: in(timely, campaign{n: 3, m: 1, signed: true, traitors: treason{"2": {sayRetreat}}}.world(), ""),
			},
			{
				Name: "two-signed-orders", Line: "SM(1): the commander signs both orders and is exposed",
				Lesson: "The commander signs ATTACK for lieutenant 1 and RETREAT for 2. They exchange the orders, both hold " +
					"proof that he is a traitor, and both retreat.",
				World: in(timely, campaign{n: 3, m: 1, signed: true, traitors: treason{generals.Commander: {sayAttack, sayRetreat}}}.world(), ""),
			},
			{
				Name: "signed-seven", Line: "SM(2): each seed draws two traitors among seven, and their lies",
				Lesson: "A traitorous commander signs any orders, and a traitorous lieutenant withholds or forges them. An order " +
					"that arrives in round 3 has three signatures. One of them is that of a loyal general, who has sent it to everyone.",
				World: in(timely, campaign{n: 7, m: 2, signed: true}.bySeed(campaign.sample), ""),

				Unexplorable: seededTraitors,
			},
			{
				Name: "collusion", Line: "SM(1): two traitors reveal a second order in the last round",
				Lesson: "The commander signs ATTACK for lieutenants 1 and 2, and RETREAT for his accomplice 3, who relays it only " +
					"to 2. No round is left in which 2 could pass it on. Signatures do not remove the need for m+1 rounds.",
				World: in(timely, campaign{n: 4, m: 1, signed: true, traitors: treason{
					generals.Commander: {sayAttack, sayAttack, sayRetreat}, "3": {sayNothing, sayRetreat},
				}}.world(), loyalAgree),
			},
		},
	}
}

var (
	sayAttack  = generals.Lie{generals.Attack}
	sayRetreat = generals.Lie{generals.Retreat}
	sayNothing = generals.Lie{}
)
