package wire

import "math"

// parseWatchLog parses what follows "watch log": "[after POSITION PROOF]" or "status".
func (w *words) parseWatchLog(r *Request) {
	r.Op = WatchLog
	switch word := w.next(); {
	case len(word) == 0:
	case isWord(word, "status"):
		r.Op = LogStatus
	case isWord(word, "after"):
		r.Compare = w.number(math.MaxUint64)
		r.Arg = w.next()
		w.bad = w.bad || len(r.Arg) == 0
	default:
		w.bad = true
	}
	if w.bad || len(w.next()) > 0 {
		r.fail("CLIENT_ERROR usage: watch log [status, after POSITION PROOF]")
	}
}
