package migrate

import (
	"encoding/json"
	"errors"
	"testing"
)

// TestTextOrBytes: what cannot be shown as it is becomes base64, and comes back
// from JSON as it was.
func TestTextOrBytes(t *testing.T) {
	for value, text := range map[string]bool{
		"": true, "plain": true, "two\r\nlines\t": true, "\"\\<&>": true, "日本": true, "\ufffd": true,
		"10\u00a0EUR": true, "山田\u3000太郎": true, "👩\u200d💻": true, "\ufeffa\u00ad\ue000\ufffd\r\n": true,
		"\x00": false, "\x1b": false, "\x1b[31m": false, "\xff": false, "é"[:1]: false, "\x7f": false, "\u009b": false,
	} {
		shown, bytes := TextOrBytes([]byte(value))
		line, err := json.Marshal(dumpedItem{Value: shown, ValueBase64: bytes})
		var back dumpedItem
		if err = errors.Join(err, json.Unmarshal(line, &back)); err != nil {
			t.Fatal(err)
		}
		switch {
		case (shown != nil) != text:
			t.Errorf("%q: text is %v", value, !text)
		case text && *back.Value != value, !text && string(back.ValueBase64) != value:
			t.Errorf("%q: %s", value, line)
		}
	}
}
