package health

// Slowness describes a node with a bottleneck, as in Member.Slow. The text follows the name of the node.
func Slowness(bottleneck string) string {
	switch bottleneck {
	case "disk":
		return "has a slow or hung disk"
	case "network":
		return "has a network link that is slow or loses packets"
	case "cpu":
		return "is paused or gets too little CPU time"
	}
	return "is slow" // for a reason that a later version knows
}

func slowNode(m Member) Condition {
	c := Condition{
		Name: NodeSlow, Severity: Warning, Summary: m.Address + " " + Slowness(m.Slow) + ".",
		Advice: "Repair or replace the node. A slow leader hands over by itself if a majority of the voters is faster.",
	}
	switch {
	case m.Leads && m.Slow == "network": // it could not show that the others have better links
		c.Summary = m.Address + " leads, and the network between it and its followers is slow or loses packets."
		c.Advice = "Check the links of the leader and of its followers."
	case m.Recovered:
		c.Summary = m.Address + " has handed over leadership, because its network link was slow or lost packets."
		c.Advice = "Check the link. This warning ends by itself, or when the node leads again."
	}
	return c
}
