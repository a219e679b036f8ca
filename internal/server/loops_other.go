//go:build !linux

package server

import (
	"net"

	"weensydb/internal/server/endpoint"
	"weensydb/internal/wire"
)

// loops is empty where there are none: the portable driver has all connections.
type loops struct{}

func (*loops) open(*Server)                                        {}
func (*loops) start()                                              {}
func (*loops) stop()                                               {}
func (*loops) listen(endpoint.Listener, wire.Dialect) net.Listener { return nil }
func (*loops) take(*Server, net.Conn, wire.Dialect) peer           { return nil }
