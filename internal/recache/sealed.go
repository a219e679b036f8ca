package recache

import "context"

// A SealedRequest is a Request of which the public API shows only the key.
type SealedRequest struct {
	Key     string
	request Request
}

// A SealedReply is a Reply of which the public API shows nothing.
type SealedReply struct{ reply Reply }

// Serve executes r.
func (execute Executor) Serve(ctx context.Context, r SealedRequest) (SealedReply, error) {
	r.request.Key = r.Key
	reply, err := execute(ctx, r.request)
	return SealedReply{reply}, err
}

// Sealing returns an Executor that passes its requests to serve.
func Sealing(serve func(context.Context, SealedRequest) (SealedReply, error)) Executor {
	return func(ctx context.Context, r Request) (Reply, error) {
		sealed, err := serve(ctx, SealedRequest{r.Key, r})
		return sealed.reply, err
	}
}
