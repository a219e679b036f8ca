package proxy

import (
	"net"
	"os"
	"syscall"

	"weensydb/internal/base/sys/rawsock"
	"weensydb/internal/proxy"
)

// store passes a copy of a client's descriptor to systemd, which gives it to the next process.
func store(client proxy.Client) error {
	socket, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer syscall.Close(socket)
	manager := &syscall.SockaddrUnix{Name: os.Getenv("NOTIFY_SOCKET")}
	// With polling, systemd would drop a client that hangs up, together with its unread writes.
	message := []byte("FDSTORE=1\nFDPOLL=0\nFDNAME=" + storeNames[client.PastLogin])
	err = net.ErrClosed
	rawsock.Control(client.Conn, func(fd int) { err = syscall.Sendmsg(socket, message, syscall.UnixRights(fd), manager, 0) })
	return err
}
