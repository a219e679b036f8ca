package network

import (
	"strconv"
	"strings"
)

// Addr is an IPv4 address.
type Addr uint32

// IP returns the address a.b.c.d.
func IP(a, b, c, d byte) Addr { return Addr(a)<<24 | Addr(b)<<16 | Addr(c)<<8 | Addr(d) }

// String returns the address in dotted form.
func (a Addr) String() string { return string(a.appendTo(nil)) }

func (a Addr) appendTo(b []byte) []byte {
	for shift := 24; shift > 0; shift -= 8 {
		b = append(strconv.AppendUint(b, uint64(byte(a>>shift)), 10), '.')
	}
	return strconv.AppendUint(b, uint64(byte(a)), 10)
}

// MAC is the last byte of the Ethernet address 02:00:00:00:00:xx.
type MAC byte

// MAC returns the Ethernet address of the node with this IP address. It stands in for ARP: the
// nodes of a subnet must differ in the last byte.
func (a Addr) MAC() MAC { return MAC(a) }

// String returns two hexadecimal digits.
func (m MAC) String() string { return strconv.FormatUint(0x100|uint64(m), 16)[1:] }

// Prefix is a subnet: the addresses whose first Bits equal those of Addr.
type Prefix struct {
	Addr Addr
	Bits int
}

// Contains reports whether a is in the subnet.
func (p Prefix) Contains(a Addr) bool { return (a^p.Addr)>>(32-p.Bits) == 0 }

// String returns the subnet in CIDR notation.
func (p Prefix) String() string { return p.Addr.String() + "/" + strconv.Itoa(p.Bits) }

// Endpoint is an address and a port.
type Endpoint struct {
	Addr Addr
	Port uint16
}

// String returns address:port.
func (e Endpoint) String() string { return string(e.appendTo(nil)) }

func (e Endpoint) appendTo(b []byte) []byte {
	return strconv.AppendUint(append(e.Addr.appendTo(b), ':'), uint64(e.Port), 10)
}

func parseEndpoint(text string) (e Endpoint, ok bool) {
	for _, separator := range []string{".", ".", ".", ":"} {
		var part string
		part, text, _ = strings.Cut(text, separator)
		n, err := strconv.ParseUint(part, 10, 8)
		if err != nil {
			return e, false
		}
		e.Addr = e.Addr<<8 | Addr(n)
	}
	port, err := strconv.ParseUint(text, 10, 16)
	e.Port = uint16(port)
	return e, err == nil
}
