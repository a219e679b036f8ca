//go:build unix

package sockets

import (
	"os"
	"path/filepath"
	"runtime"

	"golang.org/x/sys/unix"
)

func connection(d *demo) {
	listener := d.socket("server", "listener", unix.AF_INET, unix.SOCK_STREAM)
	d.do(listener.bind(anyPort()))
	d.note("Port 0 asks the kernel for a free port. A real server binds to one that its clients know.")
	d.do(listener.listen())
	conn, accept := listener.accept("conn")
	resume := d.block(accept)
	d.note("No client has connected, so the server's thread sleeps in the kernel.")

	client := d.socket("client", "sock", unix.AF_INET, unix.SOCK_STREAM)
	d.do(client.connect(listener.address()))
	resume()
	d.note("accept returns a new socket. Two addresses, two ports and the protocol identify the connection.")

	resume = d.block(conn.read(100))
	d.do(client.write("get k"))
	resume()
	d.note("read waits for the first byte, not for all 100.")
	d.do(conn.write("END"))
	d.note("write returns once the kernel has the bytes. The client has not read them.")
	d.do(client.read(100))
	d.do(client.close())
	d.do(conn.read(100))
	d.note("A read of 0 bytes is the end of the stream.")
	d.do(conn.close())
	d.do(listener.close())
	d.note("Each socket is closed separately.")
}

func refused(d *demo) {
	listener := d.socket("server", "listener", unix.AF_INET, unix.SOCK_STREAM)
	d.do(listener.bind(anyPort()))
	early := d.socket("client", "early", unix.AF_INET, unix.SOCK_STREAM)
	if runtime.GOOS == "darwin" {
		resume := d.block(early.connect(listener.address()))
		d.note("Nothing listens on the port. Linux refuses the connection; macOS ignores it, and TCP retries.")
		d.do(listener.listen())
		resume()
	} else {
		d.expect(unix.ECONNREFUSED, early.connect(listener.address()))
		d.note("The port is bound, but nothing listens on it, so the kernel refuses the connection.")
		d.do(listener.listen())
	}
	late := d.socket("client", "late", unix.AF_INET, unix.SOCK_STREAM)
	d.do(late.connect(listener.address()))
	d.note("connect needs listen, but not accept: the kernel completes the handshake and queues the connection.")
}

func portInUse(d *demo) {
	first := listenOn(d, unix.AF_INET, anyPort())
	second := d.socket("other", "second", unix.AF_INET, unix.SOCK_STREAM)
	d.expect(unix.EADDRINUSE, second.bind(first.address()))
	d.note("The port tells the kernel which socket gets a new connection, so a second server cannot take it.")
}

func boundaries(d *demo) {
	client, conn := connectTo(d, listenOn(d, unix.AF_INET, anyPort()), unix.AF_INET, "")
	d.do(client.write("one"))
	d.do(client.write("two"))
	conn.awaitBytes(6)
	d.do(conn.read(4))
	d.do(conn.read(100))
	d.note("A stream is only bytes: reads need not match writes. A protocol adds lengths or delimiters.")

	receiver := d.socket("server", "receiver", unix.AF_INET, unix.SOCK_DGRAM)
	d.do(receiver.bind(anyPort()))
	sender := d.socket("client", "sender", unix.AF_INET, unix.SOCK_DGRAM)
	d.do(sender.connect(receiver.address()))
	d.note("UDP has no listen, accept or handshake. connect only sets the destination.")
	d.do(sender.write("one"))
	d.do(sender.write("two"))
	d.do(receiver.read(100))
	d.do(receiver.read(2))
	d.note("A read gets one datagram. What does not fit in the buffer is discarded.")
}

func addresses(d *demo) {
	listener := listenOn(d, unix.AF_INET, anyPort())
	connectTo(d, listener, unix.AF_INET, "1")
	d.do(listener.close())
	d.note("An Internet address is an IP address and a port. connect gave the client a port too.")

	dir, err := os.MkdirTemp("", "lab")
	if err != nil {
		d.err = err
		return
	}
	defer os.RemoveAll(dir)
	path := &unix.SockaddrUnix{Name: filepath.Join(dir, "socket")}
	listener = listenOn(d, unix.AF_UNIX, path)
	connectTo(d, listener, unix.AF_UNIX, "2")
	d.note("A Unix address is a file name, valid on this machine only. The calls are the same.")
	d.do(listener.close())
	again := d.socket("server", "again", unix.AF_UNIX, unix.SOCK_STREAM)
	d.expect(unix.EADDRINUSE, again.bind(path))
	d.note("The file outlives its socket. A server must remove it before it can bind again.")
}

func selectTwo(d *demo) {
	listener := listenOn(d, unix.AF_INET, anyPort())
	_, conn1 := connectTo(d, listener, unix.AF_INET, "1")
	client2, conn2 := connectTo(d, listener, unix.AF_INET, "2")
	resume := d.block(selectReadable(conn1, conn2))
	d.note("A read of conn1 would block for as long as client1 is silent. select waits for either client.")
	d.do(client2.write("get k"))
	resume()
	d.do(conn2.read(100))
	d.note("The server reads only sockets that are ready, so one thread can serve many clients.")
}

func fullBuffer(d *demo) {
	const size = 64 << 20 // more than the kernel buffers
	client, conn := connectTo(d, listenOn(d, unix.AF_INET, anyPort()), unix.AF_INET, "")
	resume := d.block(conn.transfer("write", unix.Write, size))
	d.note("The buffers at both ends are full. A server that holds a lock here stalls its other clients.")
	d.do(client.transfer("read", unix.Read, size))
	resume()
	d.note("This is flow control: the reader sets the writer's pace.")
}

func listenOn(d *demo, family int, address unix.Sockaddr) *socket {
	listener := d.socket("server", "listener", family, unix.SOCK_STREAM)
	d.do(listener.bind(address))
	d.do(listener.listen())
	return listener
}

// connectTo returns both ends of a new connection, whose names end in suffix.
func connectTo(d *demo, listener *socket, family int, suffix string) (client, conn *socket) {
	client = d.socket("client"+suffix, "sock"+suffix, family, unix.SOCK_STREAM)
	d.do(client.connect(listener.address()))
	conn, accept := listener.accept("conn" + suffix)
	d.do(accept)
	return client, conn
}
