package dsm

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha3"
	"crypto/sha512"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"hash/maphash"
	"slices"
	"sync/atomic"
	"testing"
	"unsafe"

	"weensydb"
)

// TestFaultsInLibraries faults inside assembly and the runtime, and expects the results of a plain slice.
func TestFaultsInLibraries(t *testing.T) {
	t.Parallel()
	db, plain := openDB(t, weensydb.Config{}), append(bytes.Repeat([]byte("shared memory "), 10000), '!')
	_, err := newRegion(t, db, len(plain)).WriteAt(plain, 0)
	must(t, err)
	block, _ := aes.NewCipher(make([]byte, 16))
	gcm, _ := cipher.NewGCM(block)
	seed := maphash.MakeSeed()
	for what, f := range map[string]func(mem []byte) string{
		"md5":     func(mem []byte) string { return fmt.Sprint(md5.Sum(mem)) },
		"sha1":    func(mem []byte) string { return fmt.Sprint(sha1.Sum(mem)) },
		"sha256":  func(mem []byte) string { return fmt.Sprint(sha256.Sum256(mem)) },
		"sha512":  func(mem []byte) string { return fmt.Sprint(sha512.Sum512(mem)) },
		"sha3":    func(mem []byte) string { return fmt.Sprint(sha3.Sum256(mem)) },
		"crc32":   func(mem []byte) string { return fmt.Sprint(crc32.ChecksumIEEE(mem)) },
		"maphash": func(mem []byte) string { return fmt.Sprint(maphash.Bytes(seed, mem)) },
		"gcm":     func(mem []byte) string { return string(gcm.Seal(nil, make([]byte, 12), mem, nil)) },
		"index":   func(mem []byte) string { return fmt.Sprint(bytes.Index(mem, []byte(" !")), bytes.IndexByte(mem, '!')) },
		"concat":  func(mem []byte) string { return "<" + string(mem) + ">" },
		"clone":   func(mem []byte) string { return string(slices.Clone(mem[1:])) },
		"map":     func(mem []byte) string { return fmt.Sprint(map[string]int{string(plain): 1}[string(mem)]) },
		"fmt":     func(mem []byte) string { return fmt.Sprintf("%x", mem) },
		"json":    func(mem []byte) string { text, _ := json.Marshal(mem); return string(text) },
		"atomic":  func(mem []byte) string { return fmt.Sprint(atomic.LoadUint32((*uint32)(unsafe.Pointer(&mem[far])))) },
	} {
		r, got := attach(t, db, ReadOnly), ""
		must(t, r.View(t.Context(), func(mem []byte) error { got = f(mem); return nil }))
		if got != f(plain) {
			t.Errorf("%s has another result", what)
		}
	}
}
