package reflection

import (
	_ "embed"
	"strings"
	"sync"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"weensydb/internal/node/reflection/pb"
)

// descriptors is a FileDescriptorSet, which api/generate.sh writes.
//
//go:embed descriptors.binpb
var descriptors []byte

// A schema is an index of descriptors.
type schema struct {
	byPath   map[string]*file
	bySymbol map[string]*file // by the full names of the top-level declarations
	services []*pb.ServiceResponse
}

type file struct {
	encoded []byte   // a FileDescriptorProto
	imports []string // paths
}

var loadSchema = sync.OnceValue(func() *schema {
	var set descriptorpb.FileDescriptorSet
	if err := proto.Unmarshal(descriptors, &set); err != nil {
		panic(err)
	}
	s := &schema{byPath: map[string]*file{}, bySymbol: map[string]*file{}}
	for _, d := range set.File {
		s.add(d)
	}
	return s
})

func (s *schema) add(d *descriptorpb.FileDescriptorProto) {
	encoded, err := proto.Marshal(d)
	if err != nil {
		panic(err)
	}
	f, scope := &file{encoded, d.Dependency}, d.GetPackage()+"."
	s.byPath[d.GetName()] = f
	for _, message := range d.MessageType {
		s.bySymbol[scope+message.GetName()] = f
	}
	for _, enum := range d.EnumType {
		s.bySymbol[scope+enum.GetName()] = f
	}
	for _, service := range d.Service {
		s.bySymbol[scope+service.GetName()] = f
		s.services = append(s.services, &pb.ServiceResponse{Name: scope + service.GetName()})
	}
}

// fileOf returns the file of a top-level declaration or of a name within one, or nil.
func (s *schema) fileOf(symbol string) *file {
	for {
		if f := s.bySymbol[symbol]; f != nil {
			return f
		}
		outer, _, nested := strings.CutLast(symbol, ".")
		if !nested {
			return nil
		}
		symbol = outer
	}
}

// appendWithImports appends f, and then the files that it imports directly or indirectly.
func (s *schema) appendWithImports(to [][]byte, f *file, appended map[*file]bool) [][]byte {
	if appended[f] {
		return to
	}
	appended[f] = true
	to = append(to, f.encoded)
	for _, path := range f.imports {
		to = s.appendWithImports(to, s.byPath[path], appended)
	}
	return to
}
