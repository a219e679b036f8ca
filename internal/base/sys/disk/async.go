package disk

import (
	"errors"
	"os"
)

// An Op is a read or a write. Data comes from Aligned. Its length and Offset are multiples of
// DirectBlock, or for a read, of Async.ReadBlock.
type Op struct {
	Write  bool
	Data   []byte
	Offset int64
	Done   func(error) // called once, on another goroutine; it must not block
}

// Async reads and writes a file in the background, and bypasses the page cache on Linux.
type Async struct {
	ReadBlock int // bytes

	file   *os.File
	direct bool         // file is not the caller's
	kernel *kernelQueue // or nil
}

// NewAsync returns an Async for f, which has at least DirectBlock bytes.
func NewAsync(f *os.File) *Async {
	a := &Async{ReadBlock: 512, file: f}
	a.useDirect()
	return a
}

// Start starts ops. It may block, but does not wait for their results.
func (a *Async) Start(ops ...*Op) {
	if a.kernel != nil {
		ops = a.kernel.submit(ops)
	}
	for _, op := range ops {
		go op.run(a.file)
	}
}

func (op *Op) run(f *os.File) {
	call := f.ReadAt
	if op.Write {
		call = f.WriteAt
	}
	_, err := call(op.Data, op.Offset)
	op.Done(err)
}

// Close releases a, once all operations are done. It does not close the caller's file.
func (a *Async) Close() (err error) {
	if a.kernel != nil {
		err = a.kernel.close()
	}
	if a.direct {
		err = errors.Join(err, a.file.Close())
	}
	return err
}
