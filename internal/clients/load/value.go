package load

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// appendKey appends a key of size bytes: a letter, zeros, and its number.
func appendKey(b []byte, key uint64, size int) []byte {
	start := len(b)
	b = slices.Grow(b, size)[:start+size]
	b[start] = 'k'
	i := len(b) - 1
	for ; i > start && key > 0; i-- {
		b[i] = byte('0' + key%10)
		key /= 10
	}
	for ; i > start; i-- {
		b[i] = '0'
	}
	return b
}

// filler is the part of a value that can be compressed.
const filler = uint64(0x2062_6479_736e_6565) // "eensydb "

// stripe is the length in bytes of each part of a value that looks random, and of each that is text.
const stripe = 64

var text = [stripe]byte(bytes.Repeat(binary.LittleEndian.AppendUint64(nil, filler), stripe/8))

// appendValue appends size bytes of the value of a key, from byte offset on, which
// is a multiple of stripe.
func appendValue(b []byte, key uint64, offset, size int) []byte {
	start := len(b)
	b = slices.Grow(b, size+stripe)
	for i := 0; i < size; i += stripe {
		part := (*[stripe]byte)(b[start+i : start+i+stripe])
		at := uint64(offset + i)
		if at&stripe != 0 {
			*part = text
			continue
		}
		seed := key<<24 ^ at>>3
		for j := range uint64(stripe / 8) {
			word := (seed + j + 1) * 0x9e3779b97f4a7c15
			word ^= word >> 29
			binary.LittleEndian.PutUint64(part[8*j:], word*0xbf58476d1ce4e5b9)
		}
	}
	return b[:start+size]
}

// appendNoise is appendValue for a value that compressors cannot shrink. Each stripe is an arithmetic
// sequence with a random step, which is cheaper to verify than eight random words.
func appendNoise(b []byte, key uint64, offset, size int) []byte {
	start := len(b)
	b = slices.Grow(b, size+stripe)
	for i := 0; i < size; i += stripe {
		part := (*[stripe]byte)(b[start+i : start+i+stripe])
		word := (key<<24 ^ uint64(offset+i)/stripe + 1) * 0x9e3779b97f4a7c15
		step := (word ^ word>>29) * 0xbf58476d1ce4e5b9
		for j := 0; j < stripe; j += 16 {
			binary.LittleEndian.PutUint64(part[j:], word+step)
			word += 2 * step
			binary.LittleEndian.PutUint64(part[j+8:], word)
		}
	}
	return b[:start+size]
}

// A content is appendValue or appendNoise.
type content func(b []byte, key uint64, offset, size int) []byte

// isPart reports whether got is the value of a key from byte offset on. It uses
// room and returns it, which may have grown.
func isPart(of content, got []byte, key uint64, offset int, room []byte) (bool, []byte) {
	const piece = 4 << 10 // so that room stays in the CPU's first cache
	for len(got) > 0 {
		before, n := offset%stripe, min(len(got), piece)
		room = of(room[:0], key, offset-before, before+n)
		if !bytes.Equal(got[:n], room[before:]) {
			return false, room
		}
		got, offset = got[n:], offset+n
	}
	return true, room
}
