// Package wire parses and encodes requests and replies. It does no I/O, reads no clock and
// allocates nothing per request. The server, the client, the tests and the fuzzers share its
// parser.
//
// # The two dialects
//
// Both are lines of words, some followed by a body whose length the line
// announces. On the WeensyDB dialect a body ends after its last byte and the
// next request begins there; on memcached's protocols \r\n ends a body:
//
//	Weensy                          Memcache
//	set K LEN\r\n                   set K FLAGS EXPTIME LEN [noreply]\r\n
//	<LEN bytes>                     <LEN bytes>\r\n
//	get K\r\n                       ms K LEN flag*\r\n
//	                                <LEN bytes>\r\n
//
// A line ends in \n, with or without \r before it. docs/protocol.md and
// docs/memcached.md describe the requests and replies.
//
// # Reading the package
//
// parser.go splits input into lines and bodies; weensy.go, classic.go and meta.go
// parse the lines; request.go is what they fill. reply.go and metareply.go are
// the server's replies. encode.go and replies.go are the client's side.
// binary.go and binaryreply.go are the server's side of memcached's binary protocol.
//
// # Layer
//
// The package may import only base.
package wire
