package main

import (
	"context"
	"errors"
	"time"

	"github.com/alexedwards/scs/v2"

	"weensydb/client"
)

// sessionStore keeps the sessions of scs in an embedded database or a server. They expire
// there, so no cleanup is needed.
type sessionStore struct{ db client.Database }

var _ scs.CtxStore = sessionStore{}

const sessionPrefix = "session:"

func newSessions(db client.Database) *scs.SessionManager {
	sessions := scs.New()
	sessions.Store = sessionStore{db}
	sessions.HashTokenInStore = true // any cookie gives a valid key, and no key reveals a token
	return sessions
}

func (s sessionStore) FindCtx(ctx context.Context, token string) (data []byte, found bool, err error) {
	item, err := s.db.Get(ctx, sessionPrefix+token)
	if errors.Is(err, client.ErrNotFound) {
		return nil, false, nil
	}
	return item.Value, err == nil, err
}

func (s sessionStore) CommitCtx(ctx context.Context, token string, data []byte, expiry time.Time) error {
	return s.db.Set(ctx, sessionPrefix+token, data, client.ExpireAt(expiry))
}

func (s sessionStore) DeleteCtx(ctx context.Context, token string) error {
	return s.db.DeleteMulti(ctx, sessionPrefix+token) // unlike Delete, it accepts a missing key
}

// scs also requires the methods without a context.

func (s sessionStore) Find(token string) ([]byte, bool, error) {
	return s.FindCtx(context.Background(), token)
}

func (s sessionStore) Commit(token string, data []byte, expiry time.Time) error {
	return s.CommitCtx(context.Background(), token, data, expiry)
}

func (s sessionStore) Delete(token string) error { return s.DeleteCtx(context.Background(), token) }
