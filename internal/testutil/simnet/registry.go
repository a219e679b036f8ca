package simnet

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"

	"weensydb/internal/base/sys/network"
)

// registry holds the open Networks of all bubbles, by number.
var registry struct {
	mu       sync.Mutex
	networks [256]*Network
}

// register gives n its addresses. They are loopback addresses, so that code which bypasses
// package network cannot reach another machine.
func register(n *Network) {
	registry.mu.Lock()
	defer registry.mu.Unlock()
	number := slices.Index(registry.networks[:], nil)
	registry.networks[number] = n
	n.subnet = fmt.Sprintf("127.77.%d.", number)
	n.domain = fmt.Sprintf(".net%d.test", number)
}

func unregister(n *Network) {
	registry.mu.Lock()
	defer registry.mu.Unlock()
	registry.networks[slices.Index(registry.networks[:], n)] = nil
}

func init() { network.Default = dispatcher{} }

// A dispatcher selects a network by the destination.
type dispatcher struct{}

func (dispatcher) Dial(ctx context.Context, address string) (net.Conn, error) {
	host, _, _ := net.SplitHostPort(address)
	return networkOf(host).Dial(ctx, address)
}

func (dispatcher) LookupHost(ctx context.Context, host string) ([]string, error) {
	return networkOf(host).LookupHost(ctx, host)
}

func networkOf(host string) network.Network {
	registry.mu.Lock()
	defer registry.mu.Unlock()
	for _, n := range registry.networks {
		if n != nil && (strings.HasPrefix(host, n.subnet) || strings.HasSuffix(host, n.domain)) {
			return n.clients
		}
	}
	return network.System{}
}
