package rpc

import (
	"log/slog"
	"strings"

	"connectrpc.com/connect"

	"weensydb/internal/backend/audit"
	"weensydb/internal/backend/auth"
)

// MethodName returns the name of the method at a path, such as "KVService/Get", or "unknown".
func MethodName(path string) string {
	if _, known := procedures[path]; !known {
		return "unknown"
	}
	return withoutPackage(path)
}

func withoutPackage(path string) string { return path[strings.LastIndexByte(path, '.')+1:] }

func (c *call) action(name string, details ...slog.Attr) audit.Action {
	a := audit.Action{Name: name, Details: details, Remote: c.Remote}
	if c.User != nil {
		a.User = c.User.Name
	}
	return a
}

// audited runs a permitted action, and logs who has asked for it and how it has ended.
func (c *call) audited(a audit.Action, run func() error) error {
	c.options.Audit.Requested(a)
	err := run()
	c.options.Audit.Ended(a, err)
	return err
}

// byOperator reports whether the call is from the console or an administrator. They end the locks
// and prepared transactions of others with the calls that are routine for their owners.
func (c *call) byOperator() bool {
	return c.fromPage || c.User != nil && c.grant.Has(auth.Admin)
}

// logDenial logs the call if err denies it.
func (c *call) logDenial(err error) {
	if err != nil && connect.CodeOf(err) == connect.CodePermissionDenied {
		c.options.Audit.Denied(c.action(withoutPackage(c.path)))
	}
}
