package coordinate

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// A messageNumber is the value of a flag that selects one message. It is 0 only if the flag is absent.
type messageNumber uint64

// UnmarshalText accepts a number as peek or send prints it.
func (n *messageNumber) UnmarshalText(text []byte) error {
	number, err := strconv.ParseUint(strings.TrimPrefix(string(text), "#"), 10, 64)
	switch {
	case err != nil || number == 0:
		return fmt.Errorf("%q is not the number of a message; see 'weensydb peek'", text)
	case *n != 0:
		return errors.New("give only one number")
	}
	*n = messageNumber(number)
	return nil
}
