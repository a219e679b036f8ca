package peer

import (
	"fmt"
	"strings"

	"github.com/alecthomas/kong"
)

// A peerList is the value of --peers: addresses by ID.
type peerList map[string]string

// Decode adds one occurrence of the flag. kong's own decoder keeps the last address of a repeated
// ID, which would shrink the group, and with it the majority.
func (l *peerList) Decode(ctx *kong.DecodeContext) error {
	token, err := ctx.Scan.PopValue("ID=ADDR,...")
	if err != nil {
		return err
	}
	if *l == nil {
		*l = peerList{}
	}
	for _, entry := range kong.SplitEscaped(token.String(), ',') {
		id, addr, ok := strings.Cut(entry, "=")
		if !ok {
			return fmt.Errorf("expected ID=ADDR, but got %.300q", entry)
		}
		if earlier, ok := (*l)[id]; ok && earlier != addr {
			return fmt.Errorf("peer %.40q is listed twice, at %.300q and %.300q", id, earlier, addr)
		}
		(*l)[id] = addr
	}
	return nil
}
