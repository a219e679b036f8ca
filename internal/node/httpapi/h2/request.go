package h2

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

var errMalformed = streamError(http2.ErrCodeProtocol)

// newStream returns the stream that f opens. The Framer has checked the syntax of its fields.
func (c *Conn) newStream(f *http2.MetaHeadersFrame) (*Stream, error) {
	s := &Stream{
		conn: c, id: f.StreamID, handler: c.config.Handler,
		receiving: window{open: streamWindow}, sendWindow: c.firstSendWindow,
		readDeadline: time.Now().Add(c.config.ReadTimeout),
	}
	s.changed.L = &c.mu
	r := http.Request{Proto: "HTTP/2.0", ProtoMajor: 2, RemoteAddr: c.remote, URL: &s.url, Body: (*body)(s), ContentLength: -1}
	if f.Truncated {
		s.handler = http.HandlerFunc(refuseLargeHeader)
	} else if err := c.parseFields(&r, f); err != nil {
		return nil, err
	}
	s.announced = r.ContentLength
	s.expectsContinue = strings.EqualFold(first(r.Header["Expect"]), "100-continue")
	if f.StreamEnded() {
		r.ContentLength = 0
		if err := s.receive(nil, 0, true); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithCancel(c.ctx)
	s.request, s.cancel = *r.WithContext(ctx), cancel
	return s, nil
}

func refuseLargeHeader(w http.ResponseWriter, _ *http.Request) {
	http.Error(w, "the request header is too large", http.StatusRequestHeaderFieldsTooLarge)
}

// parseFields fills in r, and checks the rules of RFC 9113, section 8.
func (c *Conn) parseFields(r *http.Request, f *http2.MetaHeadersFrame) (err error) {
	r.Method, r.Host, r.RequestURI = f.PseudoValue("method"), f.PseudoValue("authority"), f.PseudoValue("path")
	r.Header, err = parseHeader(f.RegularFields())
	if err != nil {
		return err
	}
	if r.Host == "" {
		r.Host = first(r.Header["Host"])
	}
	validMethod := httpguts.ValidHeaderFieldName(r.Method) // both are tokens
	if !validMethod || !httpguts.ValidHostHeader(r.Host) || f.PseudoValue("scheme") == "" {
		return errMalformed
	}
	if lengths := r.Header["Content-Length"]; lengths != nil {
		n, err := strconv.ParseUint(lengths[0], 10, 63)
		if err != nil || len(lengths) > 1 {
			return errMalformed
		}
		r.ContentLength = int64(n)
	}
	if r.RequestURI != c.lastPath || c.lastPath == "" {
		u, err := url.ParseRequestURI(r.RequestURI)
		if err != nil || u.Scheme != "" {
			return errMalformed
		}
		c.lastPath, c.lastURL = r.RequestURI, *u
	}
	*r.URL = c.lastURL
	return nil
}

func parseHeader(fields []hpack.HeaderField) (http.Header, error) {
	header := make(http.Header, len(fields))
	values := make([]string, len(fields)) // one allocation for all
	for i, field := range fields {
		if onlyHTTP1(field.Name) || field.Name == "te" && field.Value != "trailers" {
			return nil, errMalformed
		}
		key := canonicalName(field.Name)
		if earlier, repeated := header[key]; repeated {
			header[key] = append(earlier, field.Value)
			continue
		}
		values[i] = field.Value
		header[key] = values[i : i+1 : i+1]
	}
	return header, nil
}

// onlyHTTP1 reports whether HTTP/2 forbids a field, because it describes the connection.
func onlyHTTP1(name string) bool {
	switch name {
	case "connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade":
		return true
	}
	return false
}

func first(values []string) string {
	if len(values) == 0 {
		return ""
	}
	return values[0]
}

// canonicalName is http.CanonicalHeaderKey, without an allocation for the fields of a gRPC call.
func canonicalName(name string) string {
	switch name {
	case "content-type":
		return "Content-Type"
	case "te":
		return "Te"
	case "user-agent":
		return "User-Agent"
	case "grpc-timeout":
		return "Grpc-Timeout"
	case "grpc-accept-encoding":
		return "Grpc-Accept-Encoding"
	}
	return http.CanonicalHeaderKey(name)
}
