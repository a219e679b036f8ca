package rpc

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

func TestEveryMethodHasAProcedure(t *testing.T) {
	var want []string
	protoregistry.GlobalFiles.RangeFilesByPackage("weensydb.v1", func(file protoreflect.FileDescriptor) bool {
		for i := range file.Services().Len() {
			service := file.Services().Get(i)
			for j := range service.Methods().Len() {
				method := service.Methods().Get(j)
				path := "/" + string(service.FullName()) + "/" + string(method.Name())
				want = append(want, path)
				if got := procedures[path].streams; got != method.IsStreamingServer() {
					t.Errorf("%s: streams is %v", path, got)
				}
			}
		}
		return true
	})
	slices.Sort(want)
	if got := Procedures(); !slices.Equal(got, want) {
		t.Errorf("the procedures are %v, want %v", got, want)
	}
}
