package sim

import (
	"fmt"
	"math"
	"reflect"
)

// maxDepth of a core: what points to itself would be hashed for ever.
const maxDepth = 64

// hash returns a number that is the same for equal values, whatever they point to,
// and all but certainly another one for others. Functions and channels count for
// nothing. It is the same in every process.
func hash(v any) uint64 { return hashValue(reflect.ValueOf(v), maxDepth) }

func hashValue(v reflect.Value, depth int) uint64 {
	if depth == 0 {
		panic(fmt.Sprintf("sim: cannot hash %v: cyclic or nested too deeply", v.Type()))
	}
	h := uint64(v.Kind())
	switch v.Kind() {
	case reflect.Bool:
		if v.Bool() {
			h = mix(h, 1)
		}
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		h = mix(h, uint64(v.Int()))
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64, reflect.Uintptr:
		h = mix(h, v.Uint())
	case reflect.Float32, reflect.Float64:
		h = mix(h, math.Float64bits(v.Float()))
	case reflect.String:
		h = hashText(h, v.String())
	case reflect.Pointer:
		if !v.IsNil() {
			h = mix(h, hashValue(v.Elem(), depth-1))
		}
	case reflect.Interface:
		if !v.IsNil() {
			h = mix(hashText(h, v.Elem().Type().String()), hashValue(v.Elem(), depth-1))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			h = mix(h, hashValue(v.Field(i), depth-1))
		}
	case reflect.Array, reflect.Slice:
		h = mix(h, uint64(v.Len()))
		for i := range v.Len() {
			h = mix(h, hashValue(v.Index(i), depth-1))
		}
	case reflect.Map: // the same sum in any order
		sum := uint64(v.Len())
		for i := v.MapRange(); i.Next(); {
			sum += mix(hashValue(i.Key(), depth-1), hashValue(i.Value(), depth-1))
		}
		h = mix(h, sum)
	}
	return h
}

// hashText adds a text to a hash.
func hashText[T ~string | ~[]byte](h uint64, text T) uint64 {
	for i := range len(text) {
		h = (h ^ uint64(text[i])) * 0x100000001b3 // FNV-1a
	}
	return mix(h, uint64(len(text)))
}

// mix returns a number that looks random and follows from both. (Steele, Lea and
// Flood, Fast splittable pseudorandom number generators, 2014.)
func mix(seed, n uint64) uint64 {
	z := seed + (n+1)*0x9e3779b97f4a7c15
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}
