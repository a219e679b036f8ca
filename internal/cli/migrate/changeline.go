package migrate

import (
	"io"

	"weensydb/internal/base/textio"
	"weensydb/internal/storage/store"
)

// A changeLine is a change as a line of JSON. That of a put is also a valid itemLine.
type changeLine struct {
	Time      string  `json:"time"`
	Position  uint64  `json:"position"`
	Kind      string  `json:"kind"`
	Shard     *int    `json:"shard,omitempty"`
	Key       *string `json:"key,omitempty"`
	KeyBase64 []byte  `json:"key_base64,omitempty"`
	Expiry    string  `json:"expiry,omitempty"` // hides that of the item, because a touch has one too
	*dumpedItem
}

var changeKinds = map[store.Kind]string{
	store.Put: "put", store.Remove: "delete", store.Retime: "touch", store.FlushIt: "flush",
}

// WriteChange prints a Put, Remove, Retime or FlushIt as a line of JSON. time is in Unix ms, and shard may be nil.
func WriteChange(out io.Writer, time int64, position uint64, shard *int, e *store.Effect) error {
	line := changeLine{Time: TimeText(time), Position: position, Kind: changeKinds[e.Kind], Shard: shard}
	if e.Kind != store.FlushIt {
		line.Key, line.KeyBase64 = TextOrBytes(e.Key)
	}
	if e.Item.Expiry != store.Never {
		line.Expiry = TimeText(e.Item.Expiry)
	}
	if e.Kind == store.Put {
		line.dumpedItem = dumpedPut(e, position)
	}
	return textio.NewJSONEncoder(out).Encode(line)
}
