//go:build linux

package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"
)

// askValkey sends an inline command, and returns the strings and numbers of its reply, one per line.
func askValkey(n *node, command string) (string, error) {
	conn, err := net.DialTimeout("tcp", n.client, replyPatience)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(patience))
	if _, err := io.WriteString(conn, command+"\r\n"); err != nil {
		return "", err
	}
	reply, err := readRESP(bufio.NewReader(conn))
	if err != nil {
		return "", fmt.Errorf("%s at %s: %w", command, n.name, err)
	}
	return reply, nil
}

func readRESP(in *bufio.Reader) (string, error) {
	var reply strings.Builder
	for left := 1; left > 0; left-- {
		line, err := in.ReadString('\n')
		if err != nil {
			return "", err
		}
		text := strings.TrimSpace(line[1:])
		size, _ := strconv.Atoi(text) // only arrays and bulk strings have one
		switch {
		case line[0] == '-':
			return "", errors.New(text)
		case line[0] == '*':
			left += max(size, 0)
		case line[0] == '$' && size >= 0:
			if _, err := io.CopyN(&reply, in, int64(size+len("\r\n"))); err != nil {
				return "", err
			}
		default:
			reply.WriteString(line[1:])
		}
	}
	return strings.ReplaceAll(reply.String(), "\r", ""), nil
}

// expectValkey fails unless the reply to a command has all the given lines.
func expectValkey(n *node, command string, lines ...string) error {
	reply, err := askValkey(n, command)
	if err != nil {
		return err
	}
	for _, line := range lines {
		if !strings.Contains("\n"+reply, "\n"+line+"\n") {
			return fmt.Errorf("%s at %s lacks %q", command, n.name, line)
		}
	}
	return nil
}

// valkeyItems fails while a server is loading.
var valkeyItems itemCounter = func(n *node) (int, error) {
	reply, err := askValkey(n, "DBSIZE")
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.TrimSpace(reply))
}

func portOf(addr string) string { return addr[strings.LastIndexByte(addr, ':')+1:] }
