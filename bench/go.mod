module weensydb/bench

go 1.26.0

replace weensydb => ..

require (
	github.com/google/pprof v0.0.0-20261207092506-5fc685c84086
	github.com/hanwen/go-fuse/v2 v2.12.1
	github.com/prometheus/procfs v0.23.0
	golang.org/x/sys v0.50.0
	weensydb v0.0.0-00010101000000-000000000000
)

require (
	github.com/HdrHistogram/hdrhistogram-go v1.4.0 // indirect
	github.com/docker/go-units v0.5.0 // indirect
	github.com/klauspost/compress v1.20.3 // indirect
	golang.org/x/crypto v0.60.0 // indirect
)
