package cluster_test

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync"
)

// records maps a host name to its []netip.Addr, for all tests of the package.
var records sync.Map

func init() {
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go answerQuery(server)
		return client, nil
	}}
}

// setRecords makes the host of name resolve to the hosts of addresses.
func setRecords(name string, addresses ...string) {
	var ips []netip.Addr
	for _, address := range addresses {
		ips = append(ips, netip.MustParseAddrPort(address).Addr())
	}
	host, _, _ := net.SplitHostPort(name)
	records.Store(host, ips)
}

// answerQuery answers one DNS query, in the framing of TCP.
func answerQuery(c net.Conn) {
	defer c.Close()
	var size uint16
	if binary.Read(c, binary.BigEndian, &size) != nil {
		return
	}
	query := make([]byte, size)
	if _, err := io.ReadFull(c, query); err != nil {
		return
	}
	var labels []string
	end := 12
	for ; query[end] != 0; end += 1 + int(query[end]) {
		labels = append(labels, string(query[end+1:][:query[end]]))
	}
	const typeA, typeAAAA = 1, 28
	kind, reply := query[end+2], query[:end+5]
	copy(reply[2:], []byte{0x85, 0x80, 0, 1, 0, 0, 0, 0, 0, 0}) // authoritative, with the question and no records yet
	value, _ := records.Load(strings.Join(labels, "."))
	ips, _ := value.([]netip.Addr)
	for _, ip := range ips {
		if ip.Is4() && kind == typeA || ip.Is6() && kind == typeAAAA {
			reply[7]++
			reply = append(append(reply, 0xc0, 12, 0, kind, 0, 1, 0, 0, 0, 0, 0, byte(ip.BitLen()/8)), ip.AsSlice()...)
		}
	}
	c.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(reply))), reply...))
}
