package lab

var generalsProtocols []*Protocol

var generalsLiveness []string
