package dsm

import (
	"os"
	"unsafe"

	"golang.org/x/sys/windows"
)

const openPlainFile = 0

var protections = [...]uint32{ReadOnly: windows.PAGE_READONLY, ReadWrite: windows.PAGE_READWRITE}

// bytesAt returns memory that is outside the Go heap as a slice.
func bytesAt(addr uintptr, size int) []byte {
	return unsafe.Slice(*(**byte)(unsafe.Pointer(&addr)), size)
}

// reserve returns private zero pages that fault on any access.
func reserve(size int) ([]byte, error) {
	addr, err := windows.VirtualAlloc(0, uintptr(size), windows.MEM_RESERVE, windows.PAGE_NOACCESS)
	if err != nil {
		return nil, os.NewSyscallError("VirtualAlloc", err)
	}
	return bytesAt(addr, size), nil
}

// protect sets the access to whole pages of reserved memory.
func protect(mem []byte, access Access) error {
	if _, err := windows.VirtualAlloc(address(mem), uintptr(len(mem)), windows.MEM_COMMIT, protections[access]); err != nil {
		return os.NewSyscallError("VirtualAlloc", err)
	}
	var old uint32
	return os.NewSyscallError("VirtualProtect", windows.VirtualProtect(address(mem), uintptr(len(mem)), protections[access], &old))
}

func release(mem []byte) error {
	return os.NewSyscallError("VirtualFree", windows.VirtualFree(address(mem), 0, windows.MEM_RELEASE))
}

func mapFile(file *os.File, size int, access Access) (mem []byte, err error) {
	view := [...]uint32{ReadOnly: windows.FILE_MAP_READ, ReadWrite: windows.FILE_MAP_WRITE}[access]
	err = control(file, func(fd uintptr) error {
		mapping, err := windows.CreateFileMapping(windows.Handle(fd), nil, protections[access], 0, 0, nil)
		if err != nil {
			return os.NewSyscallError("CreateFileMapping", err)
		}
		defer windows.CloseHandle(mapping) // the view keeps it open
		addr, err := windows.MapViewOfFile(mapping, view, 0, 0, uintptr(size))
		if err != nil {
			return os.NewSyscallError("MapViewOfFile", err)
		}
		mem = bytesAt(addr, size)
		return nil
	})
	return mem, err
}

func unmapFile(mem []byte) error {
	return os.NewSyscallError("UnmapViewOfFile", windows.UnmapViewOfFile(address(mem)))
}

// lockedByte is beyond the end of every region, because a Windows lock also blocks reads.
func lockedByte() *windows.Overlapped { return &windows.Overlapped{OffsetHigh: 1 << 30} }

func lockFile(file *os.File, exclusive, wait bool) error {
	var flags uint32
	if exclusive {
		flags |= windows.LOCKFILE_EXCLUSIVE_LOCK
	}
	if !wait {
		flags |= windows.LOCKFILE_FAIL_IMMEDIATELY
	}
	return control(file, func(fd uintptr) error {
		return os.NewSyscallError("LockFileEx", windows.LockFileEx(windows.Handle(fd), flags, 0, 1, 0, lockedByte()))
	})
}

func unlockFile(file *os.File) error {
	return control(file, func(fd uintptr) error {
		return os.NewSyscallError("UnlockFileEx", windows.UnlockFileEx(windows.Handle(fd), 0, 1, 0, lockedByte()))
	})
}
