package network

// Window is the receive window that every TCP segment advertises, in bytes.
const Window = 65535

// The flags of a TCP header.
const (
	FlagFin  = 0x01
	FlagSyn  = 0x02
	FlagRst  = 0x04
	FlagPush = 0x08
	FlagAck  = 0x10
	FlagEcho = 0x40
)

// tcpFlags returns 0 if the kind is not a TCP segment.
func tcpFlags(kind string) uint32 {
	switch kind {
	case KindSyn:
		return FlagSyn
	case KindSynAck:
		return FlagSyn | FlagAck
	case KindAck:
		return FlagAck
	case KindData:
		return FlagPush | FlagAck
	case KindFin:
		return FlagFin | FlagAck
	case KindReset:
		return FlagRst
	}
	return 0
}

// Flags returns the flags of the packet's TCP header.
func (p Packet) Flags() uint32 {
	if p.Echo {
		return tcpFlags(p.Kind) | FlagEcho
	}
	return tcpFlags(p.Kind)
}

// sum adds up the 16-bit words that the Internet checksum covers (RFC 1071): the pseudo-header, the
// UDP or TCP header with its checksum, and the data.
func (p Packet) sum() uint16 {
	const udp, udpHeader, tcp, tcpHeader = 17, 8, 6, 20 // protocol numbers, and lengths in bytes
	sum, length := p.endpointSum()+uint64(p.Checksum), uint64(len(p.Data))
	if p.Kind == KindDatagram {
		sum += udp + 2*(udpHeader+length) // both headers have the length
	} else {
		sum += tcp + tcpHeader + length + uint64(p.Seq) + uint64(p.Ack) + tcpHeader/4<<12 + uint64(p.Flags()) + Window
	}
	for i := range len(p.Data) {
		sum += uint64(p.Data[i]) << (8 * (1 - i%2))
	}
	return Fold(sum)
}

func (p Packet) endpointSum() uint64 {
	return uint64(p.From.Addr) + uint64(p.From.Port) + uint64(p.To.Addr) + uint64(p.To.Port)
}

// Fold adds the 16-bit words of a number in one's complement arithmetic.
func Fold(sum uint64) uint16 {
	for sum > 0xffff {
		sum = sum>>16 + sum&0xffff
	}
	return uint16(sum)
}

// intact reports whether the checksum matches.
func (p Packet) intact() bool { return p.sum() == 0xffff }

// seal computes the checksum.
func (p *Packet) seal() {
	p.Checksum = 0
	p.setChecksum(^p.sum())
}

// readdress replaces the endpoints and adjusts the checksum by the difference (RFC 1624).
// Computing it anew would hide earlier corruption from the receiver.
func (p *Packet) readdress(from, to Endpoint) {
	sum := uint64(^p.Checksum) + uint64(^Fold(p.endpointSum()))
	p.From, p.To = from, to
	p.setChecksum(^Fold(sum + p.endpointSum()))
}

func (p *Packet) setChecksum(checksum uint16) {
	if p.Checksum = checksum; checksum == 0 && p.Kind == KindDatagram {
		p.Checksum = 0xffff // in UDP, 0 means that there is none
	}
}
