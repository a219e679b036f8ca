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

// decompress returns at most limit bytes of a zstd stream. size is the expected number.
func decompress(from io.Reader, size, limit int64) ([]byte, error) {
	// Without WithDecodeBuffersBelow, it would decode a source that is in memory at once, and without a limit.
	decoder, err := zstd.NewReader(from, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(window),
		zstd.WithDecodeBuffersBelow(0))
	if err != nil {
		return nil, err
	}
	defer decoder.Close()
	buffer := bytes.NewBuffer(make([]byte, 0, min(size, trustedSize)+bytes.MinRead))
	_, err = buffer.ReadFrom(io.LimitReader(decoder, limit))
	return buffer.Bytes(), err
}
