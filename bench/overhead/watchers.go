//go:build linux

package main

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strings"
)

// watch opens n connections to s, each of which watches its own prefix, which no key has. They end
// with the server.
func (s *server) watch(n int) error {
	for i := range n {
		c, err := net.Dial("tcp", s.Target().Address)
		if err != nil {
			return err
		}
		fmt.Fprintf(c, "watch prefix tenant/%d/\r\n", i)
		replies := bufio.NewReaderSize(c, 64)
		if line, _ := replies.ReadString('\n'); !strings.HasPrefix(line, "WATCHING ") {
			c.Close()
			return fmt.Errorf("the reply to watch is %q", line)
		}
		go func() {
			defer c.Close()
			io.Copy(io.Discard, replies)
		}()
	}
	return nil
}
