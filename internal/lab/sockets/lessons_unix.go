//go:build unix

package sockets

import "golang.org/x/sys/unix"

// The domains and types of sockets.
const (
	internet, local  = unix.AF_INET, unix.AF_UNIX
	stream, datagram = unix.SOCK_STREAM, unix.SOCK_DGRAM
)

// connection is the life of a TCP connection.
func connection(server, client process) {
	listener := server.socket("listener", internet, stream)
	listener.bind(anyPort())
	listener.listen()
	conn, resume := listener.startAccept("conn") // blocks

	sock := client.socket("sock", internet, stream)
	sock.connect(listener.address())
	resume() // accept returns

	resume = conn.startRead(100) // blocks
	sock.write("get k")
	resume() // read returns
	conn.write("END")
	sock.read(100)

	sock.close()
	conn.read(100)
	conn.close()
	listener.close()
}

// refused connects once before listen, and once after it.
func refused(server, client process) {
	listener := server.socket("listener", internet, stream)
	listener.bind(anyPort())

	early := client.socket("early", internet, stream)
	early.connect(listener.address())

	listener.listen()
	late := client.socket("late", internet, stream)
	late.connect(listener.address())
}

// ignored replaces refused on macOS, where the early connect blocks.
func ignored(server, client process) {
	listener := server.socket("listener", internet, stream)
	listener.bind(anyPort())

	early := client.socket("early", internet, stream)
	resume := early.startConnect(listener.address())

	listener.listen()
	resume()
	late := client.socket("late", internet, stream)
	late.connect(listener.address())
}

// portInUse binds two sockets to one port.
func portInUse(server, _ process) {
	listener := server.socket("listener", internet, stream)
	listener.bind(anyPort())
	listener.listen()

	other := server.another("other")
	second := other.socket("second", internet, stream)
	second.bind(listener.address())
}

func boundaries(server, client process) {
	listener := listenOn(server, internet, anyPort())
	overStream(connectTo(client, listener, ""))
	overDatagrams(server, client)
}

// overStream writes twice to a TCP connection.
func overStream(sock, conn *socket) {
	sock.write("one")
	sock.write("two")
	conn.awaitBytes(6) // both have arrived
	conn.read(4)
	conn.read(100)
}

// overDatagrams writes twice to a UDP socket.
func overDatagrams(server, client process) {
	receiver := server.socket("receiver", internet, datagram)
	receiver.bind(anyPort())
	sender := client.socket("sender", internet, datagram)
	sender.connect(receiver.address())
	sender.write("one")
	sender.write("two")
	receiver.read(100)
	receiver.read(2)
}

// addresses makes the same calls in two domains.
func addresses(server, client process) {
	listener := listenOn(server, internet, anyPort())
	connectTo(client, listener, "1")
	listener.close()

	path := server.tempPath("socket")
	listener = listenOn(server, local, path)
	connectTo(client, listener, "2")
	listener.close()
	again := server.socket("again", local, stream)
	again.bind(path)
}

// selectTwo waits for two clients in one thread.
func selectTwo(server, client process) {
	listener := listenOn(server, internet, anyPort())
	_, conn1 := connectTo(client, listener, "1")
	sock2, conn2 := connectTo(client, listener, "2")

	resume := startSelect(conn1, conn2) // blocks
	sock2.write("get k")
	resume() // select returns
	conn2.read(100)
}

// fullBuffer writes more than the kernel buffers.
func fullBuffer(server, client process) {
	const size = 64 << 20
	listener := listenOn(server, internet, anyPort())
	sock, conn := connectTo(client, listener, "")

	resume := conn.startWriteAll(size) // blocks
	sock.readAll(size)
	resume() // write returns
}

// listenOn returns a socket that accepts connections.
func listenOn(server process, domain int, address unix.Sockaddr) *socket {
	listener := server.socket("listener", domain, stream)
	listener.bind(address)
	listener.listen()
	return listener
}

// connectTo returns both ends of a new connection, whose names end in suffix.
func connectTo(client process, listener *socket, suffix string) (sock, conn *socket) {
	client = client.another("client" + suffix)
	sock = client.socket("sock"+suffix, listener.domain, stream)
	sock.connect(listener.address())
	conn = listener.accept("conn" + suffix)
	return sock, conn
}
