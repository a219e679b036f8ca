package relay

import "bytes"

// A watchDetector finds out whether a client's last request is a watch, which any other request
// would have ended. The leader cannot be asked: it may have closed the session while the relay
// still holds its output. A value whose last line looks like a watch is taken for one, which only
// shortens the time that its client has to read during Shutdown.
type watchDetector struct {
	head  [len(watchWord)]byte // of the last line that is not empty
	n     int                  // bytes in head
	ended bool                 // that line is complete
}

const watchWord = "watch "

// add takes the client's next input, and reports whether the last request so far is a watch.
func (d *watchDetector) add(input []byte) bool {
	text := bytes.TrimRight(input, "\r\n")
	if len(text) > 0 {
		start := bytes.LastIndexByte(text, '\n') + 1
		if start > 0 || d.ended {
			d.n, d.ended = 0, false
		}
		d.n += copy(d.head[d.n:], text[start:])
	}
	d.ended = d.ended || bytes.IndexByte(input[len(text):], '\n') >= 0
	return d.ended && bytes.EqualFold(d.head[:d.n], []byte(watchWord))
}

// cutWatchers closes the watchers that are relayed to a node. A watcher that has stopped reading
// is common, and loses nothing: it resumes from the last event that it has received.
func (all clients) cutWatchers(node uint64) {
	for c := range all {
		if c.leader == node && c.watching.Load() {
			c.cut()
		}
	}
}
