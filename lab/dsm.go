package lab

var memoryProtocols []*Protocol

var memoryLiveness []string
