// Package reflection implements gRPC's server reflection for the RPC API and the health service.
//
// The libraries for this parse descriptors in their initializers, which takes a seventh of the time of a command such
// as get. This package reads its descriptors at the first request.
package reflection

import (
	"context"
	"errors"
	"io"
	"net/http"

	"connectrpc.com/connect"

	"weensydb/internal/node/reflection/pb"
)

type stream = connect.BidiStream[pb.ServerReflectionRequest, pb.ServerReflectionResponse]

// Handlers returns a handler for each version of the protocol, by the path of its service.
func Handlers(options ...connect.HandlerOption) map[string]http.Handler {
	handlers := map[string]http.Handler{}
	for _, version := range []string{"v1", "v1alpha"} {
		path := "/grpc.reflection." + version + ".ServerReflection/"
		handlers[path] = connect.NewBidiStreamHandler(path+"ServerReflectionInfo", serve, options...)
	}
	return handlers
}

func serve(_ context.Context, s *stream) error {
	for {
		request, err := s.Receive()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		response, err := answer(request)
		if err != nil {
			return err
		}
		response.ValidHost, response.OriginalRequest = request.Host, request
		if err := s.Send(response); err != nil {
			return err
		}
	}
}

// answer relies on the API having no extensions.
func answer(request *pb.ServerReflectionRequest) (*pb.ServerReflectionResponse, error) {
	s := loadSchema()
	response := new(pb.ServerReflectionResponse)
	var found *file
	switch r := request.MessageRequest.(type) {
	case *pb.ServerReflectionRequest_ListServices:
		list := &pb.ListServiceResponse{Service: s.services}
		response.MessageResponse = &pb.ServerReflectionResponse_ListServicesResponse{ListServicesResponse: list}
		return response, nil
	case *pb.ServerReflectionRequest_AllExtensionNumbersOfType:
		if s.fileOf(r.AllExtensionNumbersOfType) != nil {
			none := &pb.ExtensionNumberResponse{BaseTypeName: r.AllExtensionNumbersOfType}
			response.MessageResponse = &pb.ServerReflectionResponse_AllExtensionNumbersResponse{AllExtensionNumbersResponse: none}
			return response, nil
		}
	case *pb.ServerReflectionRequest_FileByFilename:
		found = s.byPath[r.FileByFilename]
	case *pb.ServerReflectionRequest_FileContainingSymbol:
		found = s.fileOf(r.FileContainingSymbol)
	case nil:
		return nil, connect.NewError(connect.CodeInvalidArgument, errors.New("the reflection request is empty"))
	}
	if found == nil {
		failure := &pb.ErrorResponse{ErrorCode: int32(connect.CodeNotFound), ErrorMessage: "not found"}
		response.MessageResponse = &pb.ServerReflectionResponse_ErrorResponse{ErrorResponse: failure}
		return response, nil
	}
	files := &pb.FileDescriptorResponse{FileDescriptorProto: s.appendWithImports(nil, found, map[*file]bool{})}
	response.MessageResponse = &pb.ServerReflectionResponse_FileDescriptorResponse{FileDescriptorResponse: files}
	return response, nil
}
