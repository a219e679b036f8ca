//go:build !linux

package proxy

import (
	"errors"

	"weensydb/internal/proxy"
)

func store(proxy.Client) error { return errors.ErrUnsupported }
