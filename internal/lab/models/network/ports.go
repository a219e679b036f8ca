package network

import (
	"strconv"

	"weensydb/machine"
)

// ToPort is the command to send data to a port of the server, and the body of the message.
type ToPort struct {
	Port int    `json:"to port"`
	Data string `json:"data"`
}

// String returns the label in a trace.
func (p ToPort) String() string { return "send " + quote(p.Data) + " to port " + strconv.Itoa(p.Port) }

// A Socket binds a program to a port.
type Socket struct {
	Port    int
	Program machine.NodeID
}

// Kernel is the transport layer of a host that runs several programs.
type Kernel struct {
	Addr    Addr
	Sockets []Socket
}

// Step delivers a datagram. The IP address has brought it to this host, and the port
// selects the program.
func (k *Kernel) Step(e machine.Event) (out machine.Effects) {
	datagram, ok := arrivedJSON[ToPort](e)
	if !ok {
		return out
	}
	for _, socket := range k.Sockets {
		if socket.Port == datagram.Port {
			out.Send = []machine.Msg{{To: socket.Program, Kind: KindData, Body: []byte(datagram.Data)}}
			return out
		}
	}
	notify(&out, Dropped("no program has port "+strconv.Itoa(datagram.Port)))
	return out
}

// State implements machine.Machine.
func (k *Kernel) State() any {
	state := map[string]string{"address": k.Addr.String()}
	for _, socket := range k.Sockets {
		state["port "+strconv.Itoa(socket.Port)] = string(socket.Program)
	}
	return state
}

// Clone implements machine.Machine. A Kernel never changes.
func (k *Kernel) Clone() machine.Machine { return k }

// Program sends datagrams to a Kernel, or receives data from one.
type Program struct {
	Kernel machine.NodeID `json:"-"`

	Port     int    `json:"port"`
	Received string `json:"received,omitempty"`
}

// Step implements machine.Machine.
func (p *Program) Step(e machine.Event) (out machine.Effects) {
	if datagram, ok := e.Cmd.(ToPort); ok {
		sendJSON(&out, p.Kernel, KindDatagram, datagram)
	}
	if e.Msg != nil {
		p.Received = string(e.Msg.Body)
		notify(&out, Received{Data: p.Received})
	}
	return out
}

// State implements machine.Machine.
func (p *Program) State() any { return *p }

// Clone implements machine.Machine.
func (p *Program) Clone() machine.Machine { return new(*p) }
