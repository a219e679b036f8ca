package archive

import (
	"fmt"
	"strings"
	"testing"

	"weensydb/internal/archive"
	"weensydb/internal/cli/session"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil/archivetest"
)

func TestChangesAsJSON(t *testing.T) {
	w := archivetest.NewWriter(t, new(archivetest.Memory), archivetest.Identity, noon)
	expiring := archivetest.Put("k", []byte("<\u202e\n"))
	expiring.Item.Expiry = noon
	w.Add(0, archivetest.Put("k\x1b", []byte("\u009b")), archivetest.Put("other", nil))
	w.Add(0, expiring)
	w.Add(0, deleteKey)
	w.Add(0, store.Effect{Kind: store.Retime, Key: []byte("k2"), Item: store.Item{Expiry: noon}})
	w.Add(0, flushAll)
	w.Seal()
	w.Gap("a \x1b")
	w.Seal()
	const lines = `{"time":T,"position":1,"kind":"put","key_base64":"axs=","flags":0,"id":0,"cas":1,"value_base64":"wps="}
{"time":T,"position":2,"kind":"put","key":"k","expiry":T,"flags":0,"id":0,"cas":2,"value":"<\u202e\n"}
{"time":T,"position":3,"kind":"delete","key":"k"}
{"time":T,"position":4,"kind":"touch","key":"k2","expiry":T}
{"time":T,"position":5,"kind":"flush"}
`
	for _, c := range []struct {
		span         timeSpan
		want, remark string
		fails        bool
	}{
		{timeSpan{noon, noon + 5}, lines, "complete from 2020-01-02T12:00:00.000Z to 2020-01-02T12:00:00.005Z", false},
		{timeSpan{noon - 1, noon}, lines, "begins after --since", false},
		{timeSpan{noon + 1500, allTimes.until}, "", "to 2020-01-02T12:00:02.000Z", false},
		{timeSpan{noon + 1500, noon + 9000}, "", "ends before --until", false},
		{timeSpan{noon + 9000, allTimes.until}, "", "ends at 2020-01-02T12:00:02.000Z", true},
		{allTimes, lines, `Z: a \x1b`, true},
	} {
		var out, remarks strings.Builder
		err := listJSON(t.Context(), session.New(nil, &out, &remarks), []*archive.Database{w.Database}, c.span, "k")
		got := strings.ReplaceAll(out.String(), `"2020-01-02T12:00:00.000Z"`, "T")
		if got != c.want || !strings.Contains(fmt.Sprint(&remarks, err), c.remark) || (err != nil) != c.fails {
			t.Errorf("%v: got\n%s%s%v", c.span, got, &remarks, err)
		}
	}
}
