package embedded

import (
	"time"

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

	_ interface {
		Reload() error
		Warnings() []string
	} = (*weensydb.Quotas)(nil)

	_ = string(weensydb.DurabilityAlways + weensydb.Durability(""))
	_ = string(weensydb.EvictAny + weensydb.Eviction(""))

	_ = weensydb.SSDConfig{
		Files:    []weensydb.SSDFile{{Path: string(""), Size: int64(0)}},
		MinValue: int64(0), Timeout: time.Duration(0), WriteBuffer: int64(0), RegionSize: int64(0),
	}
)
