//go:build integration

package memory

import (
	"encoding/binary"
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"

	"weensydb/internal/backend"
)

// A row is the worst case for memory of an operation.
type row struct {
	name    string
	request request
	want    string // a part of the reply to a well-behaved client, or waits
}

// waits is the want of a row that gets no reply during its load.
const waits = ""

// A load is rows that run at the same time.
type load struct {
	rows []row

	// pipelined makes the rows of a protocol share their clients, each of which sends all of them.
	// It is for small requests and replies. Otherwise each row has its own clients.
	pipelined bool

	// Scripts in the memcached protocol, which a well-behaved client runs. after runs twice.
	before, during, after string
}

func (l load) String() string {
	var names []string
	for _, r := range l.rows {
		names = append(names, r.name)
	}
	return strings.Join(names, ", ")
}

// pipelines groups the rows that share their clients.
func (l load) pipelines() (all [][]row) {
	for i, r := range l.rows {
		follows := i > 0 && r.request.via == l.rows[i-1].request.via && r.request.via != viaHTTP2
		if !l.pipelined || !follows {
			all = append(all, nil)
		}
		all[len(all)-1] = append(all[len(all)-1], r)
	}
	return all
}

// split returns a load for each row.
func (l load) split() (all []load) {
	for _, r := range l.rows {
		l.rows = []row{r}
		all = append(all, l)
	}
	return all
}

// Placeholders in requests. Their replacements have the same length.
const (
	clientNumber   = "####"
	loadNumber     = "~~~~"             // for names that cannot be used again
	clientPosition = "@@@@@@@@@@@@@@@@" // one of those that load.before has asked for
	memoryLimit    = "====="            // --memory, in MiB
	farTag         = "{far}"            // with shards, the key is on shard 0
	ownTag         = "{own}"            // with shards, the key is on the entry node
)

type protocol int

const (
	viaText protocol = iota
	viaBinary
	viaHTTP1
	viaHTTP2
)

func (p protocol) allowance() int {
	switch p {
	case viaHTTP1:
		return perHTTPConnection
	case viaHTTP2:
		return perHTTP2Stream
	}
	return perConnection
}

// A request is what each client of a row sends.
type request struct {
	via               protocol
	data              string // for HTTP/2, only the body
	path, contentType string // of HTTP
	queries           []backend.Kind
}

// asking records the queries that the server makes for r.
func (r request) asking(queries ...backend.Kind) request {
	r.queries = queries
	return r
}

// times repeats r on its connection.
func (r request) times(n int) request {
	r.data = strings.Repeat(r.data, n)
	return r
}

// lines ends each of its arguments with a line end.
func lines(all ...string) string { return strings.Join(all, "\r\n") + "\r\n" }

// each repeats format n times, with the index as its argument.
func each(n int, format string) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()
}

// text returns lines of the memcached protocol.
func text(all ...string) request { return request{via: viaText, data: lines(all...)} }

// dialect returns lines of the dialect.
func dialect(all ...string) request {
	return text("protocol weensy", strings.Join(all, "\r\n"), "protocol memcache")
}

// packet returns a request of the binary protocol, whose extras are zero.
func packet(opcode byte, extras int, key, value string) request {
	header := make([]byte, 24+extras)
	header[0], header[1], header[4] = 0x80, opcode, byte(extras)
	binary.BigEndian.PutUint16(header[2:], uint16(len(key)))
	binary.BigEndian.PutUint32(header[8:], uint32(extras+len(key)+len(value)))
	return request{via: viaBinary, data: string(header) + key + value}
}

// page returns a GET request of HTTP/1.
func page(path string) request {
	return request{via: viaHTTP1, path: path, data: lines("GET "+path+" HTTP/1.1", "Host: localhost", "")}
}

func post(path, contentType, body string) request {
	header := lines("POST "+path+" HTTP/1.1", "Host: localhost", "Content-Type: "+contentType, fmt.Sprint("Content-Length: ", len(body)), "")
	return request{via: viaHTTP1, path: path, data: header + body}
}

// postJSON returns a unary call over HTTP/1.
func postJSON(procedure, body string) request { return post(procedure, "application/json", body) }

// postProto is postJSON in the binary encoding, in which keys can have placeholders.
func postProto(procedure string, m proto.Message) request {
	return post(procedure, "application/proto", encode(m))
}

// postStream returns a streaming call over HTTP/1.
func postStream(procedure, json string) request {
	return post(procedure, "application/connect+json", envelope(json))
}

// grpc returns a call over HTTP/2.
func grpc(procedure string, m proto.Message) request {
	return request{via: viaHTTP2, path: procedure, contentType: "application/grpc", data: envelope(encode(m))}
}

// grpcJSON is grpc with a message in JSON.
func grpcJSON(procedure, json string) request {
	return request{via: viaHTTP2, path: procedure, contentType: "application/grpc+json", data: envelope(json)}
}

func encode(m proto.Message) string {
	data, err := proto.Marshal(m)
	if err != nil {
		panic(err)
	}
	return string(data)
}

func envelope(message string) string {
	return string(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message)))) + message
}
