// Package h2 serves HTTP/2 connections (RFC 9113) to an http.Handler. Package http2 parses the frames and headers.
//
// It differs from the server of net/http in three ways:
//
//   - Handlers append their frames to one buffer under a mutex, and do not exchange messages with a goroutine of
//     the connection. That exchange would take most of the CPU time of a small call.
//   - Streams and their unread input are charged to an admission.Meter.
//   - The number of streams that a client may open falls while its requests queue; see streamLimit.
//
// It has no server push, priorities or CONNECT method, and ignores the trailers of a request.
package h2
