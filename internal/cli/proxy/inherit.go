package proxy

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/activation"
	"github.com/coreos/go-systemd/v22/daemon"

	"weensydb/internal/proxy"
)

// storeNames mark the clients in the file descriptor store of systemd, by their PastLogin.
var storeNames = map[bool]string{false: "newcomer", true: "client"}

// A passedSocket is a listening socket of systemd. It keeps queuing connections while no process accepts them.
type passedSocket struct {
	file     *os.File
	addr     net.Addr
	rejecter net.Listener // while no listener has its address
}

// inherit returns the sockets that systemd has passed, and the clients that the previous process has stored.
func inherit() (sockets []*passedSocket, clients []proxy.Client, err error) {
	// Otherwise systemd's copy would keep a connection open after the proxy has closed it.
	for _, name := range storeNames {
		daemon.SdNotify(false, "FDSTOREREMOVE=1\nFDNAME="+name)
	}
	for _, file := range activation.Files(true) {
		if pastLogin := file.Name() == storeNames[true]; pastLogin || file.Name() == storeNames[false] {
			if conn, err := net.FileConn(file); err == nil {
				clients = append(clients, proxy.Client{Conn: conn, PastLogin: pastLogin})
			}
			file.Close()
			continue
		}
		socket, err := net.FileListener(file)
		if err != nil {
			return nil, nil, fmt.Errorf("systemd has passed %s, which is no stream socket: %w", file.Name(), err)
		}
		sockets = append(sockets, &passedSocket{file: file, addr: socket.Addr()})
		socket.Close()
	}
	return sockets, clients, nil
}

// listen uses the passed socket with the listener's address, or else opens one.
func (v *service) listen(l *listenerConfig) (net.Listener, error) {
	i := slices.IndexFunc(v.passed, func(p *passedSocket) bool { return isAt(p.addr, l.addr) })
	if i < 0 {
		return listenAt(l.addr, l.mode)
	}
	if path, ok := strings.CutPrefix(l.addr, "unix:"); ok && l.mode != 0 {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != l.mode {
			return nil, fmt.Errorf("%s lacks the mode %#o: set SocketMode in its socket unit", path, l.mode)
		}
	}
	return net.FileListener(v.passed[i].file) // closing it leaves a Unix socket's file alone
}

// isAt reports whether a socket is bound to a configured address. Only a wildcard matches a wildcard, so that a
// socket unit cannot bypass --allow-remote.
func isAt(bound net.Addr, addr string) bool {
	if path, ok := strings.CutPrefix(addr, "unix:"); ok {
		absolute, _ := filepath.Abs(path)
		return bound.Network() == "unix" && (bound.String() == path || bound.String() == absolute)
	}
	own, isTCP := bound.(*net.TCPAddr)
	wanted, err := net.ResolveTCPAddr("tcp", addr)
	if !isTCP || err != nil || own.Port != wanted.Port {
		return false
	}
	return own.IP.Equal(wanted.IP) || own.IP.IsUnspecified() && (wanted.IP == nil || wanted.IP.IsUnspecified())
}

// rejectUnused closes the clients of the passed sockets that have no listener, which would otherwise wait forever.
func (v *service) rejectUnused() {
	for _, p := range v.passed {
		isUsed := v.listenerAt(p.addr) != nil
		switch {
		case isUsed && p.rejecter != nil:
			p.rejecter.Close()
			p.rejecter = nil
		case !isUsed && p.rejecter == nil:
			logger := v.logger.With("address", p.addr.String())
			var err error
			if p.rejecter, err = net.FileListener(p.file); err != nil {
				logger.Error("cannot use a socket of systemd", "error", err)
				continue
			}
			logger.Warn("a socket of systemd has no listener, so its clients are closed")
			go reject(p.rejecter)
		}
	}
}

func reject(socket net.Listener) {
	for {
		switch client, err := socket.Accept(); {
		case err == nil:
			client.Close()
		case errors.Is(err, net.ErrClosed):
			return
		default:
			time.Sleep(time.Second)
		}
	}
}

// listenerAt returns the listener that accepts connections to a local address, or nil.
func (v *service) listenerAt(local net.Addr) *listener {
	for _, l := range v.listeners {
		own, isTCP := l.Addr().(*net.TCPAddr)
		other, _ := local.(*net.TCPAddr)
		isWildcard := isTCP && other != nil && own.IP.IsUnspecified() && own.Port == other.Port
		if isWildcard || l.Addr().String() == local.String() {
			return l
		}
	}
	return nil
}

// adopt serves the clients of the previous process, unless their listener has been removed.
func (v *service) adopt(clients []proxy.Client) {
	for _, client := range clients {
		if l := v.listenerAt(client.Conn.LocalAddr()); l != nil {
			l.Adopt(client)
		} else {
			client.Conn.Close()
		}
	}
	if len(clients) > 0 {
		v.logger.Info("took over the clients of the previous process", "clients", len(clients))
	}
}
