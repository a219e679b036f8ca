// Package pb has the messages of grpc.reflection.v1 and v1alpha. Their protobuf package has another name, so that a
// program can also link grpc-go.
package pb
