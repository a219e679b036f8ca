package rpc

import (
	"fmt"
	"net/http"
	"path"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

// explainMisuse answers the usual mistakes with curl, for which connect sends only a status, and
// reports whether it did.
func explainMisuse(w http.ResponseWriter, r *http.Request) bool {
	p, known := procedures[r.URL.Path]
	kind := r.Header.Get("Content-Type")
	untyped := kind == "" || kind == "application/x-www-form-urlencoded" // curl's default
	switch {
	case !known:
		explainUnknown(w, r)
	case r.Method != http.MethodPost:
		w.Header().Set("Allow", http.MethodPost)
		http.Error(w, "a call must be a POST request", http.StatusMethodNotAllowed)
	case p.streams && (untyped || strings.HasPrefix(kind, "application/json")):
		http.Error(w, "this method streams its replies: use a gRPC or Connect client, such as grpcurl", http.StatusUnsupportedMediaType)
	case untyped:
		http.Error(w, "add the header Content-Type: application/json", http.StatusUnsupportedMediaType)
	default:
		return false
	}
	return true
}

// explainUnknown lists the methods of the service that r names, if there is one.
func explainUnknown(w http.ResponseWriter, r *http.Request) {
	d, _ := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(path.Dir(r.URL.Path)[1:]))
	service, ok := d.(protoreflect.ServiceDescriptor)
	if !ok {
		http.NotFound(w, r)
		return
	}
	var names []string
	for methods, i := service.Methods(), 0; i < methods.Len(); i++ {
		names = append(names, string(methods.Get(i).Name()))
	}
	http.Error(w, "unknown method; this service has "+strings.Join(names, ", "), http.StatusNotFound)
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
