# For generate.sh. The stubs are written next to the definitions' module, in one Go package.
version: v2
plugins:
  - local: [go, run, google.golang.org/protobuf/cmd/protoc-gen-go]
    out: .
    opt: module=weensydb
  - local: [go, run, connectrpc.com/connect/cmd/protoc-gen-connect-go]
    out: .
    opt: [module=weensydb, simple, package_suffix]
