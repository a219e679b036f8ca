package embedded

import (
	"weensydb"
)

// These types are aliases of internal ones, whose members apidiff cannot see. The declarations use
// every member that a released version has, so removing or changing one fails to compile.
var (
	_ interface {
		error
		Unwrap() error
	} = &weensydb.ListenError{Listener: string(""), Address: string(""), Err: error(nil)}

	_ interface {
		Reload() error
		Warnings() []string
	} = (*weensydb.Security)(nil)

	_ = string(weensydb.DurabilityAlways + weensydb.Durability(""))
)
