package lab

var networkProtocols []*Protocol

var networkLiveness []string
