//go:build !linux

package dsm

import "errors"

func reportRights(localConfig) error { return errors.ErrUnsupported }
