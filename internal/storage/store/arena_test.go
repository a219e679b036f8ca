package store

import (
	"reflect"
	"unsafe"
)

// These return the accounts of an Arena, in pages.
func (a *Arena) limit() int   { return int(a.Limit() / PageSize) }
func (a *Arena) used() int    { return int(a.Used() / PageSize) }
func (a *Arena) reserve() int { return a.limit() - a.Capacity() }
func (a *Arena) held() int    { return a.Capacity() - a.ItemCapacity() }

// arenaField returns a private field, for the tests of invariants and faults that span both packages.
func arenaField[T any](a *Arena, path ...string) *T {
	v := reflect.ValueOf(&a.Arena).Elem()
	for _, name := range path {
		v = v.FieldByName(name)
	}
	return reflect.NewAt(v.Type(), unsafe.Pointer(v.UnsafeAddr())).Interface().(*T)
}

// extentPages is that of package arena.
const extentPages = 256

// trim returns about 16 MiB of free pages to the system, at most.
func (a *Arena) trim(slack int64) {
	for steps := 0; steps < 64 && a.TrimStep(slack); steps++ {
	}
}
