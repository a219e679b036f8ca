package transport

import (
	"context"
	"net"
)

type callerKey struct{}

func withCaller(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, callerKey{}, "tcp:"+c.RemoteAddr().String())
}

// Caller returns the origin of a call, as "network:address", from the context of Handler.Call.
func Caller(ctx context.Context) string {
	caller, _ := ctx.Value(callerKey{}).(string)
	return caller
}
