package archive

import (
	"bytes"
	"io"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// window limits the history of zstd, and with it the memory of a decoder.
const window = 1 << 20

var encoders sync.Pool

// compress writes data as a zstd stream.
func compress(to io.Writer, data []byte) (err error) {
	encoder, ok := encoders.Get().(*zstd.Encoder)
	if !ok {
		encoder, err = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
			zstd.WithWindowSize(window))
		if err != nil {
			return err
		}
	}
	defer encoders.Put(encoder)
	defer encoder.Reset(nil)
	encoder.Reset(to)
	if _, err := encoder.Write(data); err != nil {
		return err
	}
	return encoder.Close()
}

// A decompressor keeps its window and its output between streams. The zero value is ready for use.
type decompressor struct {
	decoder *zstd.Decoder // it starts no goroutine, and so needs no Close
	output  bytes.Buffer
}

// decompress returns at most limit bytes of a zstd stream, until the next call. size is the expected number.
func (d *decompressor) decompress(from io.Reader, size, limit int64) (_ []byte, err error) {
	if d.decoder == nil {
		// Without WithDecodeBuffersBelow, it would decode a source that is in memory at once, and without a limit.
		d.decoder, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(window),
			zstd.WithDecodeBuffersBelow(0), zstd.WithDecoderLowmem(false))
		if err != nil {
			return nil, err
		}
	}
	if err := d.decoder.Reset(from); err != nil {
		return nil, err
	}
	resetBuffer(&d.output, size)
	_, err = d.output.ReadFrom(io.LimitReader(d.decoder, limit))
	return d.output.Bytes(), err
}
