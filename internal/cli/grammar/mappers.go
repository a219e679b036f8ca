package grammar

import (
	"fmt"
	"reflect"

	"github.com/alecthomas/kong"

	"weensydb/internal/base/quantity"
)

// decodeString keeps an argument's bytes. kong's own decoder passes it through JSON,
// which replaces invalid UTF-8 and would change keys, values and file names.
func decodeString(ctx *kong.DecodeContext, target reflect.Value) error {
	token, err := ctx.Scan.PopValue("string")
	if err == nil {
		target.SetString(fmt.Sprint(token.Value))
	}
	return err
}

// decodeDuration lets every duration flag take days and weeks.
func decodeDuration(ctx *kong.DecodeContext, target reflect.Value) error {
	token, err := ctx.Scan.PopValue("duration")
	if err != nil {
		return err
	}
	d, err := quantity.Duration(token.String())
	if err != nil {
		return fmt.Errorf("%q: %w", token.String(), err)
	}
	target.SetInt(int64(d))
	return nil
}
