package server

// SetPortable has the Servers that are opened from now on use the portable driver
// alone, or also event loops.
func SetPortable(only bool) { portableOnly = only }
