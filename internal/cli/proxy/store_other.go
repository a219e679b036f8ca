//go:build !linux

package proxy

import (
	"errors"
	"net"
)

func store(net.Conn) error { return errors.ErrUnsupported }
