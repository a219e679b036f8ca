package handover

// A Share is the type of a deprecated field of server.Config.
type Share struct{}
