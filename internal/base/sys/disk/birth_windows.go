package disk

import (
	"os"
	"syscall"
)

// Birth returns the file's ID. A renamed file can inherit the creation time of the one that it replaces here.
func Birth(f *os.File) uint64 {
	var info syscall.ByHandleFileInformation
	if syscall.GetFileInformationByHandle(syscall.Handle(f.Fd()), &info) != nil {
		return 0
	}
	return uint64(info.FileIndexHigh)<<32 | uint64(info.FileIndexLow)
}
