//go:build !unix

package setup

import "io/fs"

func groupOf(fs.FileInfo) int { return anyGroup }
