package archive

import (
	"bytes"
	"io"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// window limits the history of zstd, and with it the memory of a decoder.
const window = 1 << 20

var encoders, decoders sync.Pool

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

// decompress replaces the content of to with at most limit bytes of a zstd stream. size is the expected number.
func decompress(to *bytes.Buffer, from io.Reader, size, limit int64) (err error) {
	decoder, ok := decoders.Get().(*zstd.Decoder)
	if !ok {
		// Without WithDecodeBuffersBelow, it would decode a source that is in memory at once, and without a limit.
		decoder, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(window),
			zstd.WithDecodeBuffersBelow(0), zstd.WithDecoderLowmem(false))
		if err != nil {
			return err
		}
	}
	defer decoders.Put(decoder)
	defer decoder.Reset(nil)
	if err := decoder.Reset(from); err != nil {
		return err
	}
	resetBuffer(to, size)
	_, err = to.ReadFrom(io.LimitReader(decoder, limit))
	return err
}
