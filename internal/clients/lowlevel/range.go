package lowlevel

import (
	"fmt"

	"weensydb/internal/base/errs"
	"weensydb/internal/wire"
)

// CheckRange validates the fields of a client.Range. Any prefix is valid: one that is too long matches no key.
func CheckRange(after, before string, limit int) error {
	if n := max(len(after), len(before)); n > wire.MaxKeyLen {
		return fmt.Errorf("%w: Range.After and Range.Before must have at most %d bytes, not %d", errs.ErrKey, wire.MaxKeyLen, n)
	}
	if limit < 0 {
		return fmt.Errorf("the limit of a Range must not be negative, but is %d", limit)
	}
	return nil
}
