//go:build linux

package main

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"syscall"
	"time"

	"weensydb/bench/rival"
)

// sameLimit returns the servers that have a limit of so many MiB. The first is the one whose
// resident memory others are given.
func sameLimit(p rival.Programs, mib int) []rival.Rival {
	p.Memory = strconv.Itoa(mib << 20)
	return []rival.Rival{
		p.WeensyMemcached(fmt.Sprintf("weensydb -m %d", mib), "-m", strconv.Itoa(mib), "-t", "1"),
		memcachedWith(p, mib, ""),
		p.Weensy(fmt.Sprintf("weensydb --memory %dM", mib), "--cache"),
	}
}

func memcachedWith(p rival.Programs, mib int, note string) rival.Rival {
	return p.MemcachedServer(fmt.Sprintf("memcached -m %d%s", mib, note), "-m", strconv.Itoa(mib), "-t", "1")
}

// A footprint describes a full server. Memory is in bytes.
type footprint struct {
	items               int
	anonymous, resident int64
}

// fill starts r, stores twice as many items as fit, and measures it.
func fill(r rival.Rival, dir string, sz sizes, fit int) (f footprint, err error) {
	s, err := start(r, dir)
	if err != nil {
		return f, err
	}
	defer s.stop()
	keys := make([]uint64, 2*fit)
	for i := range keys {
		keys[i] = uint64(i)
	}
	if _, err := s.play(keys, sz.of); err != nil {
		return f, err
	}
	var errs [3]error
	f.items, errs[0] = s.Items()
	f.anonymous, errs[1] = s.Anonymous()
	f.resident, _, errs[2] = s.Resident()
	return f, errors.Join(errs[:]...)
}

// server is a running rival with one connection.
type server struct {
	*rival.Server
	client *rival.Client[uint64]
}

// playTimeout limits the life of a connection.
const playTimeout = time.Hour

func start(r rival.Rival, dir string) (*server, error) {
	s, err := r.Start(dir, rival.StartTimeout)
	if err != nil {
		return nil, err
	}
	client, err := rival.Connect(s, playTimeout, appendKey)
	if err != nil {
		s.End(syscall.SIGKILL)
		return nil, err
	}
	return &server{s, client}, nil
}

func (s *server) stop() {
	s.client.Close()
	s.End(syscall.SIGKILL)
}

// keyLen is the length of every key.
const keyLen = 16

// appendKey appends key as 16 bytes to b.
func appendKey(b []byte, key uint64) []byte {
	const digits = "0123456789abcdef"
	for shift := 60; shift >= 0; shift -= 4 {
		b = append(b, digits[key>>shift&15])
	}
	return b
}

// batch is the number of keys per get. A missing key that occurs twice in a batch
// counts as two misses, on every server.
const batch = 100

// Every value is a prefix of filler.
var filler = bytes.Repeat([]byte("0123456789abcdef"), 1<<16)

// outcome counts what play saw.
type outcome struct{ requests, hits, refused int }

// play reads keys and stores those that are missing.
func (s *server) play(keys []uint64, size func(key uint64) int) (o outcome, err error) {
	var missing []uint64
	for part := range slices.Chunk(keys, batch) {
		missing, err = s.client.Get(part, missing[:0], nil)
		if err != nil {
			return o, err
		}
		rejected, err := s.client.Set(missing, func(key uint64) []byte { return filler[:size(key)] })
		if err != nil {
			return o, err
		}
		o.requests += len(part)
		o.hits += len(part) - len(missing)
		o.refused += len(rejected)
	}
	return o, nil
}
