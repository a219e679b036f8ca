package wire

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

// In these tests, a trailing space takes the same line through the tokenizer.

func TestFetchedReply(t *testing.T) {
	for _, format := range []string{"VA %s f1 c2 t3", "VA 1 f%s c2 t-1", "VA 1 f2 c%s t3", "VA 1 f2 c3 t%s", "VA 1 f2 c3%s"} {
		for number := range strings.SplitSeq(",0,9,10,-1,-2,1x,1 W,4294967295,4294967296,9223372036854775807,9223372036854775808,18446744073709551617", ",") {
			line := fmt.Sprintf(format, number)
			var fast, slow Reply
			n, err := fast.parseLine(Memcache, []byte(line), 9)
			want, wantErr := slow.parseLine(Memcache, []byte(line+" "), 9)
			slow.Line, slow.Rest = slow.Line[:len(line)], slow.Rest[:len(slow.Rest)-1]
			if n != want || err != wantErr || !reflect.DeepEqual(fast, slow) {
				t.Errorf("%q: got %d, %v, %+v; want %d, %v, %+v", line, n, err, fast, want, wantErr, slow)
			}
		}
	}
}

func TestFetchedRequest(t *testing.T) {
	item := &Item{ValueLen: 1, Flags: 2, CAS: 3, TTLBefore: 4, Stale: true, Won: true}
	for _, size := range []int{MaxKeyLen, MaxKeyLen + 1} {
		var fast, slow Request
		line := strings.Repeat("k", size) + fetchedFlags
		new(Parser).parseMeta('g', []byte(line), &fast)
		new(Parser).parseMeta('g', []byte(line+" "), &slow)
		got, want := AppendMetaGet(nil, &fast, item, true), AppendMetaGet(nil, &slow, item, true)
		if slow.Meta.Tokens = fast.Meta.Tokens; string(got) != string(want) || !reflect.DeepEqual(fast, slow) {
			t.Errorf("got %q for %+v, want %q for %+v", got, fast, want, slow)
		}
	}
}
