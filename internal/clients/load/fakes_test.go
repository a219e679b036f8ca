package load

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"

	"weensydb/internal/testutil"
)

// serve runs a server that does the same on each connection.
func serve(t *testing.T, session func(in *bufio.Reader, out *bufio.Writer)) (address string) {
	return testutil.Serve(t, func(conn net.Conn) { session(bufio.NewReader(conn), bufio.NewWriter(conn)) })
}

// lines is a server that answers each line, until the answer is empty.
func lines(t *testing.T, answer func(line string) string) Target {
	return Target{Protocol: Classic, Address: serve(t, func(in *bufio.Reader, out *bufio.Writer) {
		for {
			line, err := in.ReadString('\n')
			if err != nil {
				return
			}
			text := answer(strings.TrimSpace(line))
			if text == "" {
				return
			}
			out.WriteString(text)
			out.Flush()
		}
	})}
}

// redis is as much of Redis as a load asks for, by its protocol specification
// (RESP 2).
func redis(t *testing.T) (address string) {
	var mu sync.Mutex // guards values, and makes a transaction one step
	values := map[string]string{}
	execute := func(words []string) string {
		switch words[0] {
		case "SET":
			values[words[1]] = words[2]
			return "+OK\r\n"
		case "GET":
			value, ok := values[words[1]]
			if !ok {
				return "$-1\r\n"
			}
			return fmt.Sprintf("$%d\r\n%s\r\n", len(value), value)
		}
		return "-ERR unknown command\r\n"
	}
	return serve(t, func(in *bufio.Reader, out *bufio.Writer) {
		var transaction [][]string
		within := false
		for {
			words, err := command(in)
			if err != nil {
				return
			}
			mu.Lock()
			switch {
			case words[0] == "MULTI":
				within = true
				out.WriteString("+OK\r\n")
			case words[0] == "EXEC":
				fmt.Fprintf(out, "*%d\r\n", len(transaction))
				for _, words := range transaction {
					out.WriteString(execute(words))
				}
				transaction, within = nil, false
			case within:
				transaction = append(transaction, words)
				out.WriteString("+QUEUED\r\n")
			case words[0] == "MGET":
				fmt.Fprintf(out, "*%d\r\n", len(words)-1)
				for _, key := range words[1:] {
					out.WriteString(execute([]string{"GET", key}))
				}
			default:
				out.WriteString(execute(words))
			}
			mu.Unlock()
			if in.Buffered() == 0 {
				out.Flush()
			}
		}
	})
}

// command reads an array of strings, or a line of words.
func command(in *bufio.Reader) (words []string, err error) {
	line, err := in.ReadString('\n')
	if err != nil || !strings.HasPrefix(line, "*") {
		return append(strings.Fields(line), ""), err
	}
	n, err := strconv.Atoi(strings.TrimSpace(line[1:]))
	for range n {
		line, err := in.ReadString('\n')
		if err != nil {
			return nil, err
		}
		length, err := strconv.Atoi(strings.TrimSpace(line[1:]))
		if err != nil {
			return nil, err
		}
		word := make([]byte, length+len(lineEnd))
		if _, err := io.ReadFull(in, word); err != nil {
			return nil, err
		}
		words = append(words, string(word[:length]))
	}
	return words, err
}
