package rpc

import (
	"fmt"
	"net/http"
	"path"
	"strings"
	"sync"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

// methodsOf returns the methods of one of the Services.
func methodsOf(service string) protoreflect.MethodDescriptors {
	d, _ := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(service))
	return d.(protoreflect.ServiceDescriptor).Methods()
}

// streaming has the path of every method, and is true for those that stream their replies.
var streaming = sync.OnceValue(func() map[string]bool {
	paths := map[string]bool{}
	for _, service := range Services() {
		for methods, i := methodsOf(service), 0; i < methods.Len(); i++ {
			paths["/"+service+"/"+string(methods.Get(i).Name())] = methods.Get(i).IsStreamingServer()
		}
	}
	return paths
})

// explainMisuse answers the usual mistakes with curl, for which connect sends only a status, and
// reports whether it did. The path of r must name one of the Services.
func explainMisuse(w http.ResponseWriter, r *http.Request) bool {
	streams, known := streaming()[r.URL.Path]
	kind := r.Header.Get("Content-Type")
	untyped := kind == "" || kind == "application/x-www-form-urlencoded" // curl's default
	switch {
	case !known:
		var names []string
		for methods, i := methodsOf(path.Dir(r.URL.Path)[1:]), 0; i < methods.Len(); i++ {
			names = append(names, string(methods.Get(i).Name()))
		}
		http.Error(w, "unknown method; this service has "+strings.Join(names, ", "), http.StatusNotFound)
	case r.Method != http.MethodPost:
		w.Header().Set("Allow", http.MethodPost)
		http.Error(w, "a call must be a POST request", http.StatusMethodNotAllowed)
	case streams && (untyped || strings.HasPrefix(kind, "application/json")):
		http.Error(w, "this method streams its replies: use a gRPC or Connect client, such as grpcurl", http.StatusUnsupportedMediaType)
	case untyped:
		http.Error(w, "add the header Content-Type: application/json", http.StatusUnsupportedMediaType)
	default:
		return false
	}
	return true
}

// explainJSON adds a hint to an error from decoding m.
func explainJSON(err error, m proto.Message) error {
	hint := `keys and values are base64, and a duration is written as "1.5s"`
	if d := m.ProtoReflect().Descriptor(); strings.Contains(err.Error(), "unknown field") {
		var names []string
		for i := range d.Fields().Len() {
			names = append(names, d.Fields().Get(i).JSONName())
		}
		hint = fmt.Sprintf("%s has the fields %v", d.Name(), names)
	}
	return fmt.Errorf("%.200s (%s)", err.Error(), hint) // err may quote a whole value
}
