// Package capture writes the packets of a simulated run as a pcap file.
package capture

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/gopacket/gopacket"
	"github.com/gopacket/gopacket/layers"
	"github.com/gopacket/gopacket/pcapgo"

	"weensydb/lab/internal/network"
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
	var file bytes.Buffer
	pcap := pcapgo.NewWriter(&file)
	if err := pcap.WriteFileHeader(snapLength, layers.LinkTypeEthernet); err != nil {
		return err
	}
	frames := 0
	for _, e := range t.Events {
		if e.Node != point || e.Message == nil {
			continue
		}
		p, ok := network.Parse(e.Message.Kind, e.Message.Body)
		if !ok {
			continue
		}
		frame, err := encode(p, uint16(e.Message.ID))
		if err != nil {
			return err
		}
		info := gopacket.CaptureInfo{Timestamp: time.Unix(0, 0).Add(e.Time), CaptureLength: len(frame), Length: len(frame)}
		if err := pcap.WritePacket(info, frame); err != nil {
			return err
		}
		frames++
	}
	if frames == 0 {
		return fmt.Errorf("%w at node %s", ErrNoFrames, point)
	}
	_, err := file.WriteTo(w)
	return err
}

// encode returns the bytes of a frame. The UDP or TCP checksum is the one that the simulated
// sender computed, so a corrupt packet is also corrupt in the capture.
func encode(p network.Packet, id uint16) ([]byte, error) {
	const capable, congested = 2, 3 // ECN code points
	ip := &layers.IPv4{Version: 4, Id: id, Flags: layers.IPv4DontFragment, TTL: p.TTL, SrcIP: ipOf(p.From.Addr), DstIP: ipOf(p.To.Addr)}
	var transport gopacket.SerializableLayer
	if p.Kind == network.KindDatagram {
		ip.Protocol = layers.IPProtocolUDP
		transport = &layers.UDP{SrcPort: layers.UDPPort(p.From.Port), DstPort: layers.UDPPort(p.To.Port), Checksum: p.Checksum}
	} else {
		has := func(flag uint32) bool { return p.Flags()&flag != 0 }
		ip.Protocol = layers.IPProtocolTCP
		transport = &layers.TCP{
			SrcPort: layers.TCPPort(p.From.Port), DstPort: layers.TCPPort(p.To.Port), Seq: p.Seq, Ack: p.Ack,
			FIN: has(network.FlagFin), SYN: has(network.FlagSyn), RST: has(network.FlagRst),
			PSH: has(network.FlagPush), ACK: has(network.FlagAck), ECE: has(network.FlagEcho),
			Window: network.Window, Checksum: p.Checksum,
		}
	}
	if p.Marked {
		ip.TOS = congested
	} else if p.Kind == network.KindData {
		ip.TOS = capable
	}

	// Each layer is prepended to those that it carries.
	frame := gopacket.NewSerializeBuffer()
	if err := gopacket.SerializeLayers(frame, gopacket.SerializeOptions{FixLengths: true}, transport, gopacket.Payload(p.Data)); err != nil {
		return nil, err
	}
	if err := ip.SerializeTo(frame, gopacket.SerializeOptions{FixLengths: true, ComputeChecksums: true}); err != nil {
		return nil, err
	}
	ethernet := layers.Ethernet{SrcMAC: macOf(p.FromMAC), DstMAC: macOf(p.ToMAC), EthernetType: layers.EthernetTypeIPv4}
	err := ethernet.SerializeTo(frame, gopacket.SerializeOptions{})
	return frame.Bytes(), err
}

func ipOf(a network.Addr) net.IP { return binary.BigEndian.AppendUint32(nil, uint32(a)) }

func macOf(m network.MAC) net.HardwareAddr { return net.HardwareAddr{2, 0, 0, 0, 0, byte(m)} }
