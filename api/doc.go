// Package api holds the messages and stubs of WeensyDB's RPC API, which the HTTP listener serves
// as gRPC, gRPC-Web and JSON. They are generated from weensydb/v1/*.proto by generate.sh.
//
//	kv := api.NewKVServiceClient(http.DefaultClient, "http://127.0.0.1:6163")
//	got, err := kv.Get(ctx, &api.GetRequest{Key: []byte("hi")})
//
// A call that fails may still have taken effect, unless NotExecuted reports otherwise. A call with
// a request ID can be retried in either case.
package api
