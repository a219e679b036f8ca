package engine

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"

	"weensydb/stable"
	"weensydb/store"
)

// openLog opens the log of a single node and recovers the empty Table from it.
func (e *Engine) openLog(o stable.Options) (log *stable.Log, err error) {
	progress := o.Progress // the Log keeps OnSnapshot, which must not keep the Replayer through o
	o.OnSnapshot = func(s *stable.Snapshot) error {
		image, err := store.ParseImage(s.Meta)
		if err != nil {
			return err
		}
		return e.Load(image, s, progress)
	}
	replayer := e.table.NewReplayer(runtime.GOMAXPROCS(0))
	o.Buffer = replayer.Buffer
	o.OnRecord = func(r stable.Record) error {
		if r.Stream != 0 || r.Kind != store.RecordKind {
			return fmt.Errorf("unknown record kind %d in stream %d", r.Kind, r.Stream)
		}
		return replayer.Replay(r.Position, r.Payload)
	}
	err = e.Recover(func() (err error) {
		log, err = stable.Open(o)
		return cmp.Or(err, replayer.Close())
	})
	if err != nil && log != nil {
		return nil, errors.Join(err, log.Close())
	}
	return log, err
}
