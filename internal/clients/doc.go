// Package clients is the group of code that the client's side of a connection shares: the Go client, the commands,
// the proxy and the load generator.
//
//	handshake    finding the leader, TLS and the login
//	textconn     the connection of the Go client and the commands, with its greeting
//	repeat       classes of requests after a lost reply; each client chooses which it repeats, the proxy only reads
//	lowlevel     what package client asks of a database, remote or embedded
//	backupreply  reading a backup from a connection
//	ketama       assigning keys to the caches of a fleet
//	recache      the requests of Fetch
//	registry     the name service, behind package naming and its RPC service
//	hook         calling the Hook of a program
//	load         the load generator
//	alternate    the order of a benchmark's measurements
//
// The public packages client and api are in the same layer. The group may import wire, storage and base, but package
// client links nothing of storage.
package clients
