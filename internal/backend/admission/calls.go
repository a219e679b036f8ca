package admission

// BeginCall admits a call from ip. Each takes a goroutine, so calls are limited like connections,
// and counted separately. first says that its connection has no other call: such a call is always
// admitted, as the request of a text connection is. Calls beyond MaxConnsPerAddr are admitted only
// while half of MaxConns is free, since a client that multiplexes has many on few connections.
//
// If BeginCall returns true, the caller must call EndCall.
func (g *Gate) BeginCall(ip string, first bool) bool {
	calls, limit := g.calls.Add(1)-1, int64(g.limits.MaxConns)
	if g.callsByIP != nil {
		g.mu.Lock()
		if g.callsByIP.add(ip, 1); g.callsByIP[ip] > g.limits.MaxConnsPerAddr {
			limit = (limit + 1) / 2
		}
		g.mu.Unlock()
	}
	if first || calls < limit {
		return true
	}
	g.EndCall(ip)
	g.Rejected.Add(1)
	return false
}

// EndCall ends a call that BeginCall has admitted.
func (g *Gate) EndCall(ip string) {
	if g.calls.Add(-1); g.callsByIP != nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.callsByIP.add(ip, -1)
	}
}
