package migrate

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"weensydb/internal/storage/lock"
)

// A backlog holds the messages of a backup, which come in no order, until they can be sorted. Their bodies are
// in a temporary file, so a message takes only a spooledMessage of memory.
type backlog struct {
	file *os.File

	mu    sync.Mutex // guards the rest while messages are added
	out   *bufio.Writer
	size  int64 // of the file
	boxes map[string][]spooledMessage
}

// A spooledMessage locates a header and a body in the file.
type spooledMessage struct {
	number uint64
	offset int64
}

// spoolHeader is the size of the end of a delay, its length, and the length of the body.
const spoolHeader = 3 * 8

// A movedMessage is a message of a backup.
type movedMessage struct {
	body       []byte
	until, ttl int64 // the end of its delay in Unix ms, or 0, and the length of the delay
}

// delay returns what is left of the delay at now, in Unix ms. No clock makes it longer than it was at first.
func (m *movedMessage) delay(now int64) time.Duration {
	return time.Duration(max(0, min(m.until-now, m.ttl))) * time.Millisecond
}

func newBacklog() (*backlog, error) {
	file, err := os.CreateTemp("", "weensydb-import-*")
	if err != nil {
		return nil, spoolError(err)
	}
	os.Remove(file.Name()) // so that a signal leaves nothing; Windows refuses until it is closed
	return &backlog{file: file, out: bufio.NewWriterSize(file, 64<<10), boxes: map[string][]spooledMessage{}}, nil
}

func spoolError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("--messages needs a temporary file for the messages: %w", err)
}

func (b *backlog) close() {
	b.file.Close()
	os.Remove(b.file.Name())
}

// add copies the message of a lock.Sent or a lock.Enqueued.
func (b *backlog) add(number uint64, e *lock.Effect) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.boxes[e.Names[0]] = append(b.boxes[e.Names[0]], spooledMessage{number, b.size})
	b.size += spoolHeader + int64(len(e.Body))
	header := b.out.AvailableBuffer()
	for _, field := range []int64{e.Until, e.TTL, int64(len(e.Body))} {
		header = binary.LittleEndian.AppendUint64(header, uint64(field))
	}
	b.out.Write(header) // an error is sticky
	_, err := b.out.Write(e.Body)
	return spoolError(err)
}

// sort ends the adding, and orders the messages of each mailbox by their numbers.
func (b *backlog) sort() error {
	for _, messages := range b.boxes {
		slices.SortStableFunc(messages, func(m, other spooledMessage) int { return cmp.Compare(m.number, other.number) })
	}
	return spoolError(b.out.Flush())
}

// identify is the identifier for lines, which name no source and may have been edited. It returns a hash of the
// messages, and replaces their numbers, which need not be unique, by their ranks.
func (b *backlog) identify(mailbox string) (string, error) {
	hash, messages := sha256.New(), b.boxes[mailbox]
	for i := range messages {
		batch, err := b.read(messages[i:i+1], 0)
		if err != nil {
			return "", err
		}
		fmt.Fprintln(hash, messages[i].number, batch[0].until, len(batch[0].body))
		hash.Write(batch[0].body)
		messages[i].number = uint64(i + 1)
	}
	return string(hash.Sum(nil)), nil
}

// read returns the first of messages, and as many further ones as fit in maxBytes together with it.
func (b *backlog) read(messages []spooledMessage, maxBytes int64) (batch []movedMessage, err error) {
	var header [spoolHeader]byte
	field := func(i int) int64 { return int64(binary.LittleEndian.Uint64(header[8*i:])) }
	for _, m := range messages {
		if _, err := b.file.ReadAt(header[:], m.offset); err != nil {
			return nil, spoolError(err)
		}
		if maxBytes -= field(2); maxBytes < 0 && len(batch) > 0 {
			break
		}
		body := make([]byte, field(2))
		if _, err := b.file.ReadAt(body, m.offset+spoolHeader); err != nil {
			return nil, spoolError(err)
		}
		batch = append(batch, movedMessage{body, field(0), field(1)})
	}
	return batch, nil
}
