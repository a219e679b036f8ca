// Package network contains the protocol cores of the laboratory's network scenarios. They are pure
// state machines (see package machine), and send no real packets.
//
// From the bottom layer to the top:
//
//	bus.go         CSMA/CD on a shared medium
//	switch.go      a learning switch
//	link.go        a bottleneck with a queue or with circuits; source.go has its bursty traffic
//	noise.go       a cable that flips bits
//	route.go       routing tables and longest-prefix match
//	router.go      forwarding, TTL and NAT
//	host.go        datagrams, and the commands and notices of streams
//	stream.go      a reliable byte stream, modeled on TCP
//	congestion.go  slow start and AIMD
//
// address.go, packet.go and checksum.go define what they exchange.
package network
