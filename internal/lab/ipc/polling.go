package ipc

import (
	"context"
	"crypto/rand"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"unsafe"

	"weensydb/dsm"
)

// Shared memory and a file cannot wake a process, so both sides poll. Each direction has a slot: a
// sequence number and a message. The sender writes the message first.
type slot interface {
	put(sequence uint8, message []byte) error
	// take copies the message, if the slot has this sequence number.
	take(sequence uint8, message []byte) (bool, error)
}

// cacheLine separates the slots, and each sequence number from its message, against false sharing.
const cacheLine = 128

func slotSize(size int) int { return cacheLine + (size+cacheLine-1)/cacheLine*cacheLine }

// await polls a slot. It spins only briefly, because the sender may need this CPU.
func await(ctx context.Context, from slot, sequence uint8, message []byte) error {
	spins := 200
	if runtime.NumCPU() == 1 {
		spins = 0
	}
	for polls := 0; ; polls++ {
		if ok, err := from.take(sequence, message); ok || err != nil {
			return err
		}
		if polls >= spins {
			if err := ctx.Err(); err != nil {
				return err
			}
			yield()
		}
	}
}

func overSlots(ctx context.Context, requests, replies slot) exchange {
	var sequence uint8
	return func(request, reply []byte) error {
		sequence++
		if err := requests.put(sequence, request); err != nil {
			return err
		}
		return await(ctx, replies, sequence, reply)
	}
}

func echoSlots(requests, replies slot, size int) func() error {
	return func() error {
		message := make([]byte, size)
		for sequence := uint8(1); ; sequence++ {
			if err := await(context.Background(), requests, sequence, message); err != nil {
				return err
			}
			if err := replies.put(sequence, message); err != nil {
				return err
			}
		}
	}
}

type memorySlot struct {
	sequence *atomic.Uint32
	message  []byte
}

func memorySlots(region *dsm.Local, size int) (requests, replies slot) {
	at := func(memory []byte) slot {
		return &memorySlot{(*atomic.Uint32)(unsafe.Pointer(&memory[0])), memory[cacheLine:][:size]}
	}
	return at(region.Bytes()), at(region.Bytes()[slotSize(size):])
}

func (s *memorySlot) put(sequence uint8, message []byte) error {
	copy(s.message, message)
	s.sequence.Store(uint32(sequence))
	return nil
}

func (s *memorySlot) take(sequence uint8, message []byte) (bool, error) {
	if s.sequence.Load() != uint32(sequence) {
		return false, nil
	}
	copy(message, s.message)
	return true, nil
}

func connectRegion(s *session) (exchange, error) {
	s.Name = "lab-ipc-" + rand.Text()
	region, err := dsm.CreateLocal(s.Name, 2*slotSize(s.Size), 0o600)
	if err != nil {
		return nil, unavailable{err}
	}
	s.closers, s.remove = append(s.closers, region.Detach), func() error { return dsm.RemoveLocal(s.Name) }
	requests, replies := memorySlots(region, s.Size)
	_, err = s.start()
	return overSlots(s.ctx, requests, replies), err
}

func listenRegion(s setup) (string, func() error, error) {
	region, err := dsm.AttachLocal(s.Name, dsm.ReadWrite)
	if err != nil {
		return "", nil, err
	}
	requests, replies := memorySlots(region, s.Size)
	return "", echoSlots(requests, replies, s.Size), nil
}

type fileSlot struct {
	file     *os.File
	offset   int64
	sequence [1]byte // one byte cannot be torn
}

func fileSlots(file *os.File, size int) (requests, replies slot) {
	return &fileSlot{file: file}, &fileSlot{file: file, offset: int64(slotSize(size))}
}

func (s *fileSlot) put(sequence uint8, message []byte) error {
	if _, err := s.file.WriteAt(message, s.offset+cacheLine); err != nil {
		return err
	}
	s.sequence[0] = sequence
	_, err := s.file.WriteAt(s.sequence[:], s.offset)
	return err
}

func (s *fileSlot) take(sequence uint8, message []byte) (bool, error) {
	if _, err := s.file.ReadAt(s.sequence[:], s.offset); err != nil || s.sequence[0] != sequence {
		return false, err
	}
	_, err := s.file.ReadAt(message, s.offset+cacheLine)
	return true, err
}

func connectFile(s *session) (exchange, error) {
	dir, err := s.tempDir()
	if err != nil {
		return nil, err
	}
	s.Name = filepath.Join(dir, "messages")
	file, err := os.Create(s.Name)
	if err != nil {
		return nil, unavailable{err}
	}
	s.closers = append(s.closers, file.Close)
	if _, err := file.Write(make([]byte, 2*slotSize(s.Size))); err != nil {
		return nil, unavailable{err}
	}
	requests, replies := fileSlots(file, s.Size)
	_, err = s.start()
	return overSlots(s.ctx, requests, replies), err
}

func listenFile(s setup) (string, func() error, error) {
	file, err := os.OpenFile(s.Name, os.O_RDWR, 0)
	if err != nil {
		return "", nil, err
	}
	requests, replies := fileSlots(file, s.Size)
	return "", echoSlots(requests, replies, s.Size), nil
}
