// Package capture writes the packets of a simulated run as a pcap file. It encodes the four
// headers itself: gopacket adds 5 MB to the program, and takes longer to compile than net/http.
package capture

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"weensydb/internal/lab/models/network"
	"weensydb/machine"
	"weensydb/trace"
)

// ErrNoFrames means that a run has nothing to capture.
var ErrNoFrames = errors.New("no Ethernet frames to capture")

const snapLength = 65535

// Write writes the frames that one node sends and receives, as tcpdump on that node would record
// them. The node is "server", or the first node if there is none. One capture point shows each
// packet once, with the addresses on one side of a NAT. If there are no frames, Write writes nothing.
func Write(w io.Writer, t trace.Trace) error {
	if err := t.Check(); err != nil {
		return fmt.Errorf("trace: %w", err)
	}
	point := t.Nodes[max(0, slices.Index(t.Nodes, machine.NodeID("server")))]
	var records []byte
	for _, e := range t.Events {
		if e.Node != point || e.Message == nil {
			continue
		}
		p, ok := network.Parse(e.Message.Kind, e.Message.Body)
		if !ok {
			continue
		}
		frame := encode(p, uint16(e.Message.ID))
		size := uint32(len(frame)) // both captured and on the wire
		records = appendWords(records, uint32(e.Time/time.Second), uint32(e.Time%time.Second/time.Microsecond), size, size)
		records = append(records, frame...)
	}
	if records == nil {
		return fmt.Errorf("%w at node %s", ErrNoFrames, point)
	}
	const magic, version, ethernet = 0xa1b2c3d4, 4<<16 | 2, 1 // version 2.4, with microseconds
	_, err := w.Write(append(appendWords(nil, magic, version, 0, 0, snapLength, ethernet), records...))
	return err
}

func appendWords(b []byte, words ...uint32) []byte {
	for _, w := range words {
		b = binary.LittleEndian.AppendUint32(b, w)
	}
	return b
}

// encode returns the bytes of a frame. The UDP or TCP checksum is the one that the simulated
// sender computed, so a corrupt packet is also corrupt in the capture.
func encode(p network.Packet, id uint16) []byte {
	const (
		tcp, udp                       = 6, 17     // protocol numbers
		ipHeader, tcpHeader, udpHeader = 20, 20, 8 // bytes
		capable, congested             = 2, 3      // ECN code points
		ipv4, dontFragment             = 0x0800, 0x4000
		minFrame                       = 60 // bytes, without the frame check sequence
	)
	size := uint16(len(p.Data))
	protocol, transport := uint16(udp), []uint16{p.From.Port, p.To.Port, udpHeader + size, p.Checksum}
	if p.Kind != network.KindDatagram {
		protocol, transport = tcp, []uint16{ // RFC 9293, section 3.1
			p.From.Port, p.To.Port,
			uint16(p.Seq >> 16), uint16(p.Seq),
			uint16(p.Ack >> 16), uint16(p.Ack),
			tcpHeader/4<<12 | uint16(p.Flags()), network.Window,
			p.Checksum, 0,
		}
	}
	var ecn uint16
	if p.Marked {
		ecn = congested
	} else if p.Kind == network.KindData {
		ecn = capable
	}
	ip := []uint16{ // RFC 791, section 3.1
		4<<12 | ipHeader/4<<8 | ecn, ipHeader + 2*uint16(len(transport)) + size,
		id, dontFragment,
		uint16(p.TTL)<<8 | protocol, 0,
		uint16(p.From.Addr >> 16), uint16(p.From.Addr),
		uint16(p.To.Addr >> 16), uint16(p.To.Addr),
	}
	var sum uint64
	for _, word := range ip {
		sum += uint64(word)
	}
	ip[5] = ^network.Fold(sum)

	frame := []byte{2, 0, 0, 0, 0, byte(p.ToMAC), 2, 0, 0, 0, 0, byte(p.FromMAC)}
	for _, word := range slices.Concat([]uint16{ipv4}, ip, transport) {
		frame = binary.BigEndian.AppendUint16(frame, word)
	}
	frame = append(frame, p.Data...)
	return append(frame, make([]byte, max(0, minFrame-len(frame)))...)
}
