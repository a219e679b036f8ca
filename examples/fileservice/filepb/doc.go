// Package filepb holds the stubs that api/generate.sh generates from files/v1/files.proto.
package filepb
