package reflection

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"weensydb/internal/node/httpapi/rpc"
	"weensydb/internal/node/reflection/pb"
	"weensydb/internal/testutil"
)

func describe(t *testing.T, symbol string) *pb.ServerReflectionResponse {
	question := &pb.ServerReflectionRequest_FileContainingSymbol{FileContainingSymbol: symbol}
	response, err := answer(&pb.ServerReflectionRequest{MessageRequest: question})
	testutil.Must(t, err)
	return response
}

func TestListsTheServices(t *testing.T) {
	var got []string
	for _, service := range loadSchema().services {
		got = append(got, service.Name)
	}
	want := append(rpc.Services(), "grpc.health.v1.Health")
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("the services are %q, want %q", got, want)
	}
}

func TestDescriptionsAreComplete(t *testing.T) {
	for _, symbol := range append(rpc.Services(), "grpc.health.v1.Health.Check", "weensydb.v1.GetRequest.key") {
		var set descriptorpb.FileDescriptorSet
		for _, encoded := range describe(t, symbol).GetFileDescriptorResponse().GetFileDescriptorProto() {
			d := new(descriptorpb.FileDescriptorProto)
			testutil.Must(t, proto.Unmarshal(encoded, d))
			set.File = append(set.File, d)
		}
		files, err := protodesc.NewFiles(&set)
		testutil.Must(t, err)
		if _, err := files.FindDescriptorByName(protoreflect.FullName(symbol)); err != nil {
			t.Errorf("%s: %v", symbol, err)
		}
	}
}

func TestUnknownSymbols(t *testing.T) {
	for _, symbol := range []string{"", ".", "weensydb.v1", "weensydb.v1.Other"} {
		if response := describe(t, symbol); response.GetErrorResponse() == nil {
			t.Errorf("%q: %v", symbol, response)
		}
	}
}
