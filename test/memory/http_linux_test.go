//go:build integration

package memory

import (
	"encoding/base64"
	"fmt"

	"weensydb/api"
	"weensydb/internal/backend"
)

const ok = "HTTP/1.1 200"

func gets(keys ...string) (operations []*api.Operation) {
	for _, key := range keys {
		operations = append(operations, &api.Operation{Kind: &api.Operation_Get{Get: &api.GetRequest{Key: []byte(key)}}})
	}
	return operations
}

func put(key string) *api.PutRequest {
	return &api.PutRequest{Key: []byte(key), Value: []byte(large())}
}

func puts(keys ...string) (operations []*api.Operation) {
	for _, key := range keys {
		operations = append(operations, &api.Operation{Kind: &api.Operation_Put{Put: put(key)}})
	}
	return operations
}

func itemKeys(n int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprintf("item/%d%s/", i, long))
	}
	return keys
}

func httpLoads() []load {
	const fullPage = `{"pageSize": 1000000}`
	largeBase64 := base64.StdEncoding.EncodeToString([]byte(large()))
	return []load{
		{pipelined: true, rows: []row{
			{"healthz", page("/healthz"), ok},
			{"readyz", page("/readyz"), ok},
			{"config", page("/admin/config"), ok},
			{"console", page("/"), ok},
			{"console_asset", page("/console/editor.js"), ok},
			{"Delete", postProto(api.KVServiceDeleteProcedure, &api.DeleteRequest{Key: []byte(long)}), "not_found"},
			{"Increment", postProto(api.KVServiceIncrementProcedure, &api.IncrementRequest{Key: []byte("{far}number"), Delta: 1}), ok},
			{"Touch", postProto(api.KVServiceTouchProcedure, &api.TouchRequest{Key: []byte("{far}small")}), ok},
			{"Commit", postJSON(api.TransactionServiceCommitProcedure, `{"name": "`+long+`"}`), "not_found"},
			{"Abort", postJSON(api.TransactionServiceAbortProcedure, `{"name": "b####`+long+`"}`), ok},
			{"Renew", postJSON(api.LockServiceRenewProcedure, `{"name": "`+long+`", "fence": 1, "ttl": "1s"}`), "LEASE_LOST"},
			{"Unlock", postJSON(api.LockServiceUnlockProcedure, `{"name": "`+long+`", "fence": 1}`), "LEASE_LOST"},
			{"Extend", postJSON(api.MessageServiceExtendProcedure, `{"mailbox": "`+long+`", "ttl": "1s"}`), "LEASE_LOST"},
			{"Release", postJSON(api.MessageServiceReleaseProcedure, `{"mailbox": "`+long+`"}`), "LEASE_LOST"},
			{"ReleaseAfter", postJSON(api.QueueServiceReleaseAfterProcedure, `{"mailbox": "`+long+`", "delay": "1s"}`), "LEASE_LOST"},
			{"Ack", postJSON(api.MailboxServiceAckProcedure, `{"mailbox": "`+long+`", "number": 1, "token": 1}`), "LEASE_LOST"},
			{"Register", postJSON(api.NameServiceRegisterProcedure, `{"name": "s", "address": "host####:1"}`), ok},
			{"Deregister", postJSON(api.NameServiceDeregisterProcedure, `{"name": "s", "address": "host####:1"}`), ok},
			{"GetSession", postJSON(api.StatusServiceGetSessionProcedure, `{}`), ok},
			{"GetStatus", postJSON(api.StatusServiceGetStatusProcedure, `{}`), ok},
			{"GetCluster", postJSON(api.StatusServiceGetClusterProcedure, `{}`), ok},
			{"GetActivity", postJSON(api.ActivityServiceGetActivityProcedure, `{}`), ok},
			{"ListHotKeys", postJSON(api.StatusServiceListHotKeysProcedure, `{}`), ok},
			{"ListSlowRequests", postJSON(api.StatusServiceListSlowRequestsProcedure, `{}`), ok},
			{"TransferLeadership", postJSON(api.AdminServiceTransferLeadershipProcedure, `{"node": 99}`), "invalid_argument"},
			{"health_check", postJSON("/grpc.health.v1.Health/Check", `{}`), "SERVING"},
			{"metrics", page("/metrics"), ok},
			{"health_watch", grpcJSON("/grpc.health.v1.Health/Watch", `{}`), "SERVING"},
			{"reflection", grpcJSON("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", `{"fileContainingSymbol": "weensydb.v1.StatusService"}`), "fileDescriptor"},
			{"reflection_alpha", grpcJSON("/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", `{"listServices": ""}`), "KVService"},
		}},
		{rows: []row{
			{"Get", postProto(api.KVServiceGetProcedure, &api.GetRequest{Key: []byte("{far}1")}), "vvv"},
			{"Execute_reads", postProto(api.TransactionServiceExecuteProcedure, &api.ExecuteRequest{Operations: gets(largeKeys[:3]...)}), ok},
			{"Execute_many", postProto(api.TransactionServiceExecuteProcedure, &api.ExecuteRequest{Operations: gets(itemKeys(1000)...)}), "item/999"},
			{"grpc_Get", grpc(api.KVServiceGetProcedure, &api.GetRequest{Key: []byte("{far}1")}), "vvv"},
		}},
		{before: sendLarge(), after: lines("abort p~~~~", "delete scratch") + deleteScratch + purgeMail, rows: []row{
			{"Put", postJSON(api.KVServicePutProcedure, `{"key": "c2NyYXRjaA==", "value": "`+largeBase64+`"}`), ok},
			{"Execute_writes", postProto(api.TransactionServiceExecuteProcedure, &api.ExecuteRequest{Operations: puts("{far}scratch", "{own}scratch")}), ok},
			{"Prepare", postProto(api.TransactionServicePrepareProcedure, &api.PrepareRequest{Name: "p~~~~", Operations: puts("{far}prepared")}), ok},
			{"Send", postProto(api.MailboxServiceSendProcedure, &api.SendRequest{Mailbox: "mail", Body: []byte(large())}), ok},
			{"Receive", postJSON(api.MailboxServiceReceiveProcedure, `{"mailbox": "mail", "wait": "100s"}`), ok},
			{"grpc_Put", grpc(api.KVServicePutProcedure, put("{far}scratch")), "\x08"},
		}},
		{before: holdKey, after: releaseKey, rows: []row{
			{"held_Put", postProto(api.KVServicePutProcedure, put("{far}held")), waits},
			{"Lock", postJSON(api.LockServiceLockProcedure, `{"names": [`+each(63, `"lock/0/%d`+long+`",`)+`"last"], "ttl": "1s", "wait": "100s"}`), waits},
		}},
		{before: prepareMany(), after: abortMany, rows: []row{
			{"ListPrepared", postJSON(api.TransactionServiceListPreparedProcedure, `{}`), ok},
			{"List", postJSON(api.KVServiceListProcedure, fullPage).asking(backend.Page), ok},
			{"CountKeys", postJSON(api.TreeServiceCountKeysProcedure, `{"prefix": "aXRlbS8="}`), ok},
		}},
		{rows: []row{
			{"ListLocks", postJSON(api.LockServiceListLocksProcedure, fullPage), ok},
			{"ListMailboxes", postJSON(api.MailboxServiceListMailboxesProcedure, fullPage), ok},
			{"DeletePrefix", postProto(api.PrefixServiceDeletePrefixProcedure, &api.DeletePrefixRequest{Prefix: []byte("item/none")}), ok},
		}},
		{rows: []row{
			{"Resolve", postJSON(api.NameServiceResolveProcedure, `{"name": "`+service+`"}`), ok},
			{"ListNames", postJSON(api.NameServiceListNamesProcedure, fullPage), ok},
			{"WatchName", postStream(api.NameServiceWatchNameProcedure, `{"name": "`+service+`"}`), "endpoints"},
		}},
		{before: sendLarge(), after: purgeMail, rows: []row{
			{"Take", postJSON(api.MailboxServiceTakeProcedure, `{"mailbox": "mail", "ttl": "0.001s", "wait": "100s"}`), ok},
			{"Peek", postJSON(api.QueueServicePeekProcedure, `{"mailbox": "mail"}`), ok},
			{"RemoveMessages", postJSON(api.BacklogServiceRemoveMessagesProcedure, `{"mailbox": "mail", "target": "mail", "last": "9223372036854775807", "pageSize": 1}`), ok},
			{"TakeSnapshot", postJSON(api.AdminServiceTakeSnapshotProcedure, `{}`), ok},
		}},
		{before: history(), during: events(), after: deleteWatched, rows: []row{
			{"Watch", post(api.WatchServiceWatchProcedure, "application/connect+proto", envelope("")), ok},
			{"grpc_Watch_key", grpc(api.WatchServiceWatchProcedure, &api.WatchRequest{Prefix: []byte(watched + "####"), Exact: true}), "\x08"},
			{"grpc_Watch_after", grpcJSON(api.WatchServiceWatchProcedure, `{"after": `+clientPosition+`}`), "changes"},
		}},
	}
}
