package handshake

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"strings"
	"unicode"

	"weensydb/internal/wire"
)

// The reasons for which a login fails. They match ErrAuth.
var (
	ErrRejected = fmt.Errorf("%w: wrong user name or password", ErrAuth)
	ErrRequired = fmt.Errorf("%w: the server requires a login", ErrAuth)
	ErrNoUsers  = fmt.Errorf("%w: the server does not have authentication enabled", ErrAuth)
)

// A ReplyError is a reply to a login that says nothing about the credentials, such as that of
// a server at its connection limit.
type ReplyError string

func (e ReplyError) Error() string { return fmt.Sprintf("the server answered %.200q", string(e)) }

// Is reports whether target is ErrNoLeader and the reply means that.
func (e ReplyError) Is(target error) bool { return target == ErrNoLeader && IsNoLeader([]byte(e)) }

// Limits in bytes. A login fits into what a server reads from an anonymous client.
const (
	maxUser     = 250
	maxPassword = 512
	maxReply    = 512
)

func (o Options) checkCredentials() error {
	switch {
	case o.User == "" && o.Password == "":
		return nil
	case o.User == "":
		return errors.New("a password needs a user name")
	case len(o.User) > maxUser || strings.ContainsFunc(o.User, func(c rune) bool { return c == ' ' || unicode.IsControl(c) }):
		// The name is not quoted: it may be a misplaced "name password".
		return fmt.Errorf("the user name must have at most %d bytes, and no spaces or control characters", maxUser)
	case o.Password == "":
		return errors.New("the password is empty")
	case len(o.Password) > maxPassword || strings.ContainsAny(o.Password, "\r\n\x00"):
		return fmt.Errorf("the password must have at most %d bytes, and no line break or NUL", maxPassword)
	}
	return nil
}

// logIn sends one request at a time: before a login, memcached answers only the last
// request of a pipeline.
func (o Options) logIn(conn net.Conn) error {
	reply, err := roundTrip(conn, wire.Memcache.AppendAuth(nil, o.User, o.Password))
	if err == nil && reply == wire.ErrUnauthenticated {
		// This is memcached with -Y. Any other server would store the password as an item.
		token := o.User + " " + o.Password
		reply, err = roundTrip(conn, fmt.Appendf(nil, "set auth 0 0 %d\r\n%s\r\n", len(token), token))
	}
	switch {
	case err != nil:
		return err
	case reply == "OK", reply == "STORED", reply == "+OK": // the last is Redis, for the load generator
		return nil
	case reply == wire.ErrNoAuth, reply == wire.ErrUnknown:
		return ErrNoUsers
	case strings.HasPrefix(reply, "CLIENT_ERROR "), strings.HasPrefix(reply, "-WRONGPASS"):
		return ErrRejected
	case strings.HasPrefix(reply, "ERROR "), strings.HasPrefix(reply, "SERVER_ERROR "):
		return ReplyError(strings.ReplaceAll(reply, o.Password, "..."))
	}
	return errors.New("the server answered the login in an unknown protocol") // possibly with an echo
}

// roundTrip sends a request and returns the reply line.
func roundTrip(conn net.Conn, request []byte) (string, error) {
	conn.Write(request) // a server that has already closed may have said why
	line, err := bufio.NewReaderSize(conn, maxReply).ReadSlice('\n')
	if err == bufio.ErrBufferFull {
		return "", wire.ErrReply
	}
	return strings.TrimRight(string(line), "\r\n"), err
}
