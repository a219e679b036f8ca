// Package subnet explains an IPv4 address and its subnet mask.
package subnet

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"net/netip"
	"strconv"
	"strings"
)

// Parse reads ADDRESS/LENGTH or ADDRESS/DOTTED-MASK. An address alone gets the mask of its class.
func Parse(text string) (netip.Prefix, error) {
	host, mask, hasMask := strings.Cut(text, "/")
	address, ok := parseAddress(strings.TrimSpace(host))
	if !ok {
		return netip.Prefix{}, errors.New("the address must be IPv4: four numbers from 0 to 255 without leading zeros, as in 192.168.1.77/26, or 32 bits in hexadecimal, as in 0xC0A8014D/26")
	}
	name, length := class(address)
	var err error
	if hasMask {
		length, err = parseMask(strings.TrimSpace(mask))
	} else if length == 0 {
		err = fmt.Errorf("class %c has no default mask; add one, as in %v/32", name, address)
	}
	return netip.PrefixFrom(address, length), err
}

// parseAddress reads four dotted numbers, or one in hexadecimal.
func parseAddress(text string) (address netip.Addr, ok bool) {
	if digits, isHex := strings.CutPrefix(strings.ToLower(text), "0x"); isHex {
		n, err := strconv.ParseUint(digits, 16, 32)
		return dotted(uint32(n)), err == nil
	}
	address, err := netip.ParseAddr(text)
	return address, err == nil && address.Is4()
}

func parseMask(text string) (length int, err error) {
	if n, err := strconv.ParseUint(text, 10, 8); err == nil && n <= 32 {
		return int(n), nil
	}
	mask, ok := parseAddress(text)
	if !ok {
		return 0, errors.New("the mask must be a length from 0 to 32, or dotted, as in 255.255.255.192")
	}
	if length = bits.LeadingZeros32(^number(mask)); length != bits.OnesCount32(number(mask)) {
		return 0, fmt.Errorf("a mask is ones followed by zeros, but %v is %s", mask, inBinary(number(mask), 0))
	}
	return length, nil
}

// subnetOf applies a mask of the given length to an address.
func subnetOf(address uint32, length int) (mask, network, broadcast uint32) {
	hostBits := 32 - length
	mask = 0xFFFFFFFF << hostBits // ones, then zeros
	network = address & mask      // all host bits 0
	broadcast = address | ^mask   // all host bits 1
	return mask, network, broadcast
}

// Describe returns a table that derives the subnet of an address.
func Describe(p netip.Prefix) string {
	address := number(p.Addr())
	mask, first, last := subnetOf(address, p.Bits())

	var b strings.Builder
	row := func(name string, n uint32) {
		fmt.Fprintf(&b, "%-10s %-16v %s\n", name, dotted(n), inBinary(n, p.Bits()))
	}
	row("address", address)
	fmt.Fprintf(&b, "as number  0x%08X\n", address)
	row("mask", mask)
	row("network", first)
	name, length := class(p.Addr())
	if length > 0 && p.Bits() < 31 { // smaller subnets reserve no addresses (RFC 3021)
		row("broadcast", last)
		first, last = first+1, last-1
	}
	fmt.Fprintf(&b, "subnet     %v\n", p.Masked())
	if length > 0 {
		fmt.Fprintf(&b, "hosts      %d, from %v to %v\n", last-first+1, dotted(first), dotted(last))
		fmt.Fprintf(&b, "class      %c, whose default mask is /%d\n", name, length)
	} else {
		fmt.Fprintf(&b, "class      %c, which is not assigned to hosts\n", name)
	}
	fmt.Fprintf(&b, "range      %s\n", use(p))
	return b.String()
}

// class returns the class that the leading ones of an address give it, and its mask's length or 0.
func class(a netip.Addr) (name byte, length int) {
	ones := min(bits.LeadingZeros32(^number(a)), 4)
	return "ABCDE"[ones], [...]int{8, 16, 24, 0, 0}[ones]
}

// use says what the address is reserved for (RFC 6890).
func use(p netip.Prefix) string {
	const private = "private: it reaches the Internet only through NAT"
	for _, r := range []struct{ prefix, use string }{
		{"10.0.0.0/8", private}, {"172.16.0.0/12", private}, {"192.168.0.0/16", private},
		{"0.0.0.0/8", "this network: a host that has no address yet"},
		{"100.64.0.0/10", "shared: behind a provider's NAT"},
		{"127.0.0.0/8", "loopback: this machine"},
		{"169.254.0.0/16", "link-local: never routed"},
		{"192.0.0.0/24", "protocol assignments"},
		{"192.0.2.0/24", "documentation"}, {"198.51.100.0/24", "documentation"}, {"203.0.113.0/24", "documentation"},
		{"198.18.0.0/15", "benchmarking"},
		{"224.0.0.0/4", "multicast"},
		{"255.255.255.255/32", "broadcast to the local network"},
		{"240.0.0.0/4", "reserved"},
	} {
		switch reserved := netip.MustParsePrefix(r.prefix); {
		case !reserved.Contains(p.Addr()):
		case p.Bits() < reserved.Bits():
			return fmt.Sprintf("%s (%v; the subnet extends beyond that)", r.use, reserved)
		default:
			return fmt.Sprintf("%s (%v)", r.use, reserved)
		}
	}
	return "public"
}

func number(a netip.Addr) uint32 { return binary.BigEndian.Uint32(a.AsSlice()) }

func dotted(n uint32) netip.Addr {
	return netip.AddrFrom4([4]byte(binary.BigEndian.AppendUint32(nil, n)))
}

// inBinary returns the bits of an address, with a space between those of the network and the host.
func inBinary(n uint32, length int) string {
	text := fmt.Sprintf("%08b.%08b.%08b.%08b", byte(n>>24), byte(n>>16), byte(n>>8), byte(n))
	at := min(length+length/8, len(text))
	return strings.TrimSpace(text[:at] + " " + text[at:])
}
