package rpc

import (
	"context"
	"maps"
	"net/http"
	"path"
	"slices"

	"connectrpc.com/connect"

	"weensydb/api"
)

// procedures has every method of package api, by its path.
var procedures = map[string]procedure{
	api.KVServiceGetProcedure:       unary(serveGet),
	api.KVServicePutProcedure:       unary(write((*call).planPut, putResponse)),
	api.KVServiceDeleteProcedure:    unary(write((*call).planDelete, emptyResponse[api.DeleteResponse])),
	api.KVServiceIncrementProcedure: unary(write((*call).planIncrement, incrementResponse)),
	api.KVServiceTouchProcedure:     unary(write((*call).planTouch, emptyResponse[api.TouchResponse])),
	api.KVServiceListProcedure:      unary(serveList),

	api.PrefixServiceDeletePrefixProcedure:      unary(serveDeletePrefix),
	api.TransactionServiceExecuteProcedure:      unary(serveExecute),
	api.TransactionServicePrepareProcedure:      unary(servePrepare),
	api.TransactionServiceCommitProcedure:       unary(serveCommit),
	api.TransactionServiceAbortProcedure:        unary(serveAbort),
	api.TransactionServiceListPreparedProcedure: unary(serveListPrepared),
	api.LockServiceLockProcedure:                unary(serveLock),
	api.LockServiceRenewProcedure:               unary(serveRenew),
	api.LockServiceUnlockProcedure:              unary(serveUnlock),
	api.LockServiceListLocksProcedure:           unary(serveListLocks),
	api.MailboxServiceSendProcedure:             unary(serveSend),
	api.MailboxServiceReceiveProcedure:          unary(serveReceive),
	api.MailboxServiceTakeProcedure:             unary(serveTake),
	api.MailboxServiceAckProcedure:              unary(serveAck),
	api.MailboxServiceListMailboxesProcedure:    unary(serveListMailboxes),
	api.MessageServiceExtendProcedure:           unary(serveExtend),
	api.MessageServiceReleaseProcedure:          unary(serveRelease),
	api.QueueServiceReleaseAfterProcedure:       unary(serveReleaseAfter),
	api.QueueServicePeekProcedure:               unary(servePeek),
	api.BacklogServiceRemoveMessagesProcedure:   unary(serveRemoveMessages),
	api.WatchServiceWatchProcedure:              stream(serveWatch),
	api.TreeServiceCountKeysProcedure:           unary(serveCountKeys),
	api.AdminServiceTakeSnapshotProcedure:       unary(serveTakeSnapshot),
	api.AdminServiceTransferLeadershipProcedure: unary(serveTransferLeadership),
	api.NameServiceRegisterProcedure:            unary(serveRegister),
	api.NameServiceDeregisterProcedure:          unary(serveDeregister),
	api.NameServiceResolveProcedure:             unary(serveResolve),
	api.NameServiceWatchNameProcedure:           stream(serveWatchName),
	api.NameServiceListNamesProcedure:           unary(serveListNames),
	api.StatusServiceGetSessionProcedure:        unary(serveGetSession),
	api.StatusServiceGetStatusProcedure:         unary(serveGetStatus),
	api.StatusServiceListHotKeysProcedure:       unary(serveListHotKeys),
	api.StatusServiceListSlowRequestsProcedure:  unary(serveListSlowRequests),
	api.StatusServiceGetClusterProcedure:        unary(serveGetCluster),
	api.ActivityServiceGetActivityProcedure:     unary(serveGetActivity),
}

type procedure struct {
	streams bool // its replies
	handler func(path string, options connect.HandlerOption) http.Handler

	// direct reads the request of a unary gRPC call, and returns the reply. It is nil if the replies stream.
	direct func(context.Context, *call) (any, error)
}

func unary[Request, Response any](f unaryFunc[Request, Response]) procedure {
	serve := func(ctx context.Context, m *Request) (*Response, error) { return runUnary(ctx, callOf(ctx), m, f) }
	direct := func(ctx context.Context, c *call) (any, error) {
		m := new(Request)
		if err := c.receive(m); err != nil {
			return nil, err
		}
		if err := ctx.Err(); err != nil {
			return nil, errInterrupted(err)
		}
		return runUnary(ctx, c, m, f)
	}
	return procedure{direct: direct, handler: func(path string, options connect.HandlerOption) http.Handler {
		return connect.NewUnaryHandlerSimple(path, serve, options)
	}}
}

func stream[Request, Response any](f func(*call, *Request, *connect.ServerStream[Response]) error) procedure {
	serve := func(ctx context.Context, m *Request, to *connect.ServerStream[Response]) error {
		return runStream(ctx, func(c *call) error { return f(c, m, to) })
	}
	return procedure{streams: true, handler: func(path string, options connect.HandlerOption) http.Handler {
		return connect.NewServerStreamHandlerSimple(path, serve, options)
	}}
}

// Procedures returns the paths of all methods.
func Procedures() []string { return slices.Sorted(maps.Keys(procedures)) }

// Services returns the full names of the services.
func Services() (names []string) {
	for _, p := range Procedures() {
		names = append(names, path.Dir(p)[1:])
	}
	return slices.Compact(names)
}

// Local reports whether a procedure is answered by the node that receives it, without a Host.
func Local(procedure string) bool {
	return procedure == api.StatusServiceGetSessionProcedure || procedure == api.StatusServiceGetClusterProcedure ||
		procedure == api.AdminServiceTransferLeadershipProcedure || procedure == api.ActivityServiceGetActivityProcedure
}
