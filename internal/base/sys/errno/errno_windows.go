package errno

import (
	"syscall"

	"golang.org/x/sys/windows"
)

var equivalents = map[syscall.Errno][]syscall.Errno{
	syscall.EADDRINUSE:    {windows.WSAEADDRINUSE},
	syscall.EADDRNOTAVAIL: {windows.WSAEADDRNOTAVAIL},
	syscall.EAFNOSUPPORT:  {windows.WSAEAFNOSUPPORT},
	syscall.ECONNREFUSED:  {windows.WSAECONNREFUSED},
	syscall.ECONNRESET:    {windows.WSAECONNRESET, windows.WSAECONNABORTED},
	syscall.EHOSTUNREACH:  {windows.WSAEHOSTUNREACH, windows.ERROR_HOST_UNREACHABLE},
	syscall.ENETUNREACH:   {windows.WSAENETUNREACH, windows.ERROR_NETWORK_UNREACHABLE},
	syscall.EOPNOTSUPP:    {windows.WSAEOPNOTSUPP},
	syscall.EPIPE:         {windows.ERROR_BROKEN_PIPE, windows.ERROR_NO_DATA, windows.ERROR_PIPE_NOT_CONNECTED},
}
