package recache

import "context"

// A Request is a Step of which the public API shows only the key. Version 0.3.0 has the names Request
// and Reply in the signature of Cache.Recache, so they must not change.
type Request struct {
	Key     string
	request Step
}

// A Reply is a Result of which the public API shows nothing.
type Reply struct{ reply Result }

// Serve executes r.
func (execute Executor) Serve(ctx context.Context, r Request) (Reply, error) {
	r.request.Key = r.Key
	reply, err := execute(ctx, r.request)
	return Reply{reply}, err
}

// Sealing returns an Executor that passes its requests to serve.
func Sealing(serve func(context.Context, Request) (Reply, error)) Executor {
	return func(ctx context.Context, r Step) (Result, error) {
		sealed, err := serve(ctx, Request{r.Key, r})
		return sealed.reply, err
	}
}
