package lab

var pbftProtocols []*Protocol

var pbftLiveness []string
