// Package clients runs real clients against a server process: Debian's memcached clients and tools,
// with their default settings, and curl, grpcurl and examples/javascript for the RPC API.
//
// The tests need the build tag integration.
package clients
