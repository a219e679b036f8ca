package repository

// rpcImports covers the RPC API.
var rpcImports = map[string]room{
	"api": {},
	"internal/direct": {
		imports: why{
			"weensydb/wire":              "operations and key rules",
			"weensydb/store":             "the Table and its requests",
			"weensydb/lock":              "locks and mailboxes",
			"weensydb/internal/watch":    "committed changes for watchers",
			"weensydb/internal/handover": "connections that listeners share",
			"weensydb/internal/auth":     "certificates, users and rights",
		},
	},
	"internal/rpc": {},
}
