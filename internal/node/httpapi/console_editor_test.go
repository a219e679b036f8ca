//go:build integration

package httpapi

import (
	"testing"

	"google.golang.org/protobuf/types/known/durationpb"

	"weensydb"
	"weensydb/api"
)

// testOverwrite replaces a version that has flags and an expiry. The item must get those of the form.
func testOverwrite(t *testing.T, b browser) {
	r := newRig(t, weensydb.Config{})
	p := b.console(t, r.url, "keys", "404|409")
	overwrite := func(value, conflict string) {
		t.Helper()
		must(r.kv.Put(t.Context(), &api.PutRequest{Key: []byte("k"), Flags: 7, Expiry: &api.PutRequest_Ttl{Ttl: hour}}))
		p.fill("#value", value)
		p.save(conflict)
		p.Click("#overwrite")
		p.Until("#editor-message", "Saved.")
		p.field("#flags", "0")
		if item := r.wantValue(t, "k", value); item.Flags != 0 || item.ExpireTime != nil {
			t.Errorf("the item has the settings of the other version: %v", item)
		}
	}
	p.activate("#new-key")
	p.fill("#key", "k")
	overwrite("new", "already exists")
	overwrite("edited", "has changed")

	// An overwrite with an expiry that has passed would remove the item.
	p.choose("#expiry", "ttl")
	p.fill("#ttl", "1")
	p.save("Saved.")
	p.Wait(`Date.now() > new Date(document.querySelector("#expiry").selectedOptions[0].text.match(/\((.*)\)/)[1]).getTime() + 2000`)
	must(r.kv.Put(t.Context(), &api.PutRequest{Key: []byte("k"), Expiry: &api.PutRequest_Ttl{Ttl: durationpb.New(1e15)}}))
	p.save("has changed")
	p.Click("#overwrite")
	p.Until("#editor-message", "The expiry has passed")
	r.wantValue(t, "k", "")
}

// testSlowSave changes every field while a save is on its way.
func testSlowSave(t *testing.T, b browser) {
	r := newRig(t, weensydb.Config{})
	proxy, turns := newFaultyProxy(t, r.site), make(chan struct{})
	proxy.holdBack(t, "Put", turns)
	p := b.console(t, proxy.url, "keys", "")
	p.activate("#new-key")
	p.fill("#key", "k")
	p.fill("#value", "first")
	p.Click("#save")
	p.fill("#value", "second")
	p.fill("#flags", "9")
	p.choose("#expiry", "ttl")
	p.fill("#ttl", "86400")
	p.Click("#close")
	p.Until("#editor-message", "Outcome unknown")
	close(turns)
	p.Until("#editor-message", "Saved. Your later changes are not saved.")
	if item := r.wantValue(t, "k", "first"); item.Flags != 0 || item.ExpireTime != nil {
		t.Errorf("the first save stored %v", item)
	}
	p.field("#ttl", "86400")
	p.save("Saved.")
	if item := r.wantValue(t, "k", "second"); item.Flags != 9 || item.ExpireTime == nil {
		t.Errorf("the second save stored %v", item)
	}
	p.closeEditor()
}

// testHeldKey saves, deletes and opens a key that a prepared transaction holds. No write may wait for its end.
func testHeldKey(t *testing.T, b browser) {
	const holder = "The prepared transaction " + markup + " has held the key k for "
	r, ctx := newRig(t, weensydb.Config{}), t.Context()
	must(r.kv.Put(ctx, put("k", "old")))
	p := b.console(t, r.url, "keys", "409")
	p.edit("k")
	must(r.tx.Prepare(ctx, &api.PrepareRequest{Name: "older", Operations: operations(put("k2", ""))}))
	must(r.tx.Prepare(ctx, &api.PrepareRequest{Name: markup, Operations: operations(put("k", "new"))}))
	p.save("changed nothing. " + holder)
	p.Screenshot("console-held")
	p.Click("#delete")
	p.Click("#confirm")
	p.Until("#editor[aria-busy=false]", "changed nothing. "+holder)
	p.lacks("#injected")
	p.closeEditor()

	must(r.tx.Abort(ctx, &api.AbortRequest{Name: "older"}))
	p.Click("#delete-prefix")
	p.Click("#confirm-prefix")
	p.Until(".notice.warning", "Nothing was deleted. "+holder)

	p.activate("button.key")
	p.Until("#editor[aria-busy=false]", holder)
	must(r.tx.Abort(ctx, &api.AbortRequest{Name: markup}))
	p.Click("#retry")
	p.field("#value", "old")
}

func testNewJSON(t *testing.T, b browser) {
	r := newRig(t, weensydb.Config{Cache: true})
	p := b.console(t, r.url, "keys", "")
	p.activate("#new-key")
	p.fill("#key", "k")
	p.choose("#value-notation", "JSON")
	p.fill("#value", `{"a": 1.10`)
	p.save("not valid JSON")
	p.field("#value-notation", "JSON")
	p.fill("#value", `{"a": 1.10}`)
	p.save("Saved.")
	r.wantValue(t, "k", `{"a": 1.10}`)
}
