package lab

type labIPCCommand struct{}
