package route

import (
	"context"
	"errors"

	"weensydb/internal/backend"
	"weensydb/internal/backend/logpage"
	"weensydb/internal/backend/watch"
)

// ReadLog implements backend.Backend. q.After must have one mark.
func (r *Router) ReadLog(ctx context.Context, q logpage.Request) (logpage.Page, error) {
	if t := r.Term(); t != nil {
		page, err := t.Engine.ReadLog(ctx, q)
		if !errors.Is(err, watch.ErrStopped) || !t.Stopped() {
			return page, err
		}
	}
	out := backend.Codec{Data: []byte{logCall}}
	codeLogRequest(&out, &q)
	data, err := r.await(ctx, out.Data, 0, nil)
	if err != nil {
		return logpage.Page{}, err
	}
	var answer logAnswer
	in := backend.Decoder(data)
	answer.code(&in)
	if in.Bad || answer.failure.Kind == 0 && len(answer.Cursor.Marks) != 1 {
		return logpage.Page{}, errInvalidAnswer
	}
	return answer.Page, answer.failure.err()
}

// readLog answers a logCall, and does not block.
func (s *callServer) readLog(number uint64, in backend.Codec) {
	var q logpage.Request
	codeLogRequest(&in, &q)
	if in.Bad {
		s.channel.End()
		return
	}
	answer := func() {
		page, err := s.service.term.Engine.ReadLog(s.life, q)
		out := backend.Codec{Data: make([]byte, 0, len(page.Data)+128)}
		(&logAnswer{page, failureOf(err)}).code(&out)
		page.Release()
		if s.life.Err() == nil {
			s.channel.Reply(number, out.Data, 0)
		}
	}
	s.router.spawn(func() { s.answerInTurn(s.eventTurn, answer) })
}

type logAnswer struct {
	logpage.Page
	failure failure
}

func (a *logAnswer) code(c *backend.Codec) {
	codeCursor(c, &a.Cursor)
	c.Flags(&a.More)
	backend.Number(c, &a.Need)
	backend.Number(c, &a.failure.Kind)
	c.String(&a.failure.Text)
	c.Bytes(&a.Data)
}

func codeLogRequest(c *backend.Codec, q *logpage.Request) {
	codeCursor(c, &q.After)
	backend.Number(c, &q.Through)
	backend.Number(c, &q.Limit)
	c.Bad = c.Bad || q.Limit < 0
}

func codeCursor(c *backend.Codec, cursor *logpage.Cursor) {
	backend.Number(c, &cursor.Identity)
	backend.Number(c, &cursor.Position)
	backend.List(c, &cursor.Marks, 1, func(m *logpage.Mark) {
		backend.Number(c, &m.Shard)
		backend.Number(c, &m.Group)
		backend.Number(c, &m.Position)
		backend.Number(c, &m.Sum)
	})
}
