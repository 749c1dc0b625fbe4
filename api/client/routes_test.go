package client

import (
	"context"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"

	"roundtable/api/wire"
)

// untyped reports whether a route deliberately has no method.
func untyped(method, path string) bool {
	switch path {
	case "/cluster/join", "/cluster/certificate": // between managers
		return true
	case "/", "/page/{name}", "/health", "/openapi.yaml", "/debug/pprof/", "/debug/pprof/{name}": // for people and tools
		return true
	case "/session": // the web page's login
		return method != http.MethodGet
	}
	// The routes that imitate another node manager duplicate those under /cluster.
	return path == "/healthz" || strings.HasPrefix(path, "/v1/") && path != "/v1/finalizer/reset" && path != "/v1/reader"
}

// TestEveryRouteHasAMethod calls every method and compares its request and its types with openapi.yaml, which the
// server's tests compare with the server.
func TestEveryRouteHasAMethod(t *testing.T) {
	doc, err := openapi3.NewLoader().LoadFromFile("../openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	uncalled := map[string]*openapi3.Operation{}
	for path, item := range doc.Paths.Map() {
		for method, op := range item.Operations() {
			if !untyped(method, path) {
				uncalled[method+" "+strings.NewReplacer("{id}", "ID", "{role}", "ID").Replace(path)] = op
			}
		}
	}
	routes := maps.Clone(uncalled)
	c, n := connect(t, Config{Direct: true}, reject(400, "bad_input"))
	for m, call := range reflect.ValueOf(c).Methods() {
		if slices.Contains([]string{"Close", "Discover", "Do", "Prefer", "Servers", "Split", "Work"}, m.Name) {
			continue
		}
		args, body := sampleArguments(t.Context(), call.Type())
		result := call.Call(args)[0].Type()
		r := n.requests[len(n.requests)-1]
		route := r.Method + " " + r.URL.Path
		op := routes[route]
		if op == nil {
			t.Errorf("%s calls %s, which is not in openapi.yaml", m.Name, route)
			continue
		}
		delete(uncalled, route)
		for name := range r.URL.Query() {
			if op.Parameters.GetByInAndName("query", name) == nil {
				t.Errorf("%s: %s has no parameter %s", m.Name, route, name)
			}
		}
		if (op.RequestBody != nil) != (r.ContentLength > 0) {
			t.Errorf("%s sends %d bytes to %s", m.Name, r.ContentLength, route)
		} else if body != nil && !describes(op.RequestBody.Value.Content, body) {
			t.Errorf("%s: %s does not take a %s", m.Name, route, body)
		}
		if result.Kind() == reflect.Struct || result.Kind() == reflect.Slice {
			if !slices.ContainsFunc([]int{200, 201, 202}, func(status int) bool {
				resp := op.Responses.Status(status)
				return resp != nil && describes(resp.Value.Content, result)
			}) {
				t.Errorf("%s: %s does not return a %s", m.Name, route, result)
			}
		}
	}
	for route := range uncalled {
		t.Errorf("%s has no method", route)
	}
}

// sampleArguments returns arguments for a method, and the type of its request body if it has one.
func sampleArguments(ctx context.Context, method reflect.Type) (args []reflect.Value, body reflect.Type) {
	samples := []any{
		ctx, "ID", 5, BackupFilter{"k", "s", "r", "m"}, wire.Cursor{},
		true, time.Second, uint32(7), JobLogFilter{"m", 1, 2}, wire.Period{Month: "m", From: "f", To: "t"},
		LogFilter{1, 2, time.Unix(3, 0), "warn", "nodeos", time.Second},
	}
	for in := range method.Ins() {
		i := slices.IndexFunc(samples, func(v any) bool { return reflect.TypeOf(v).AssignableTo(in) })
		switch {
		case i >= 0:
			args = append(args, reflect.ValueOf(samples[i]))
		case in.Kind() == reflect.Struct:
			args, body = append(args, reflect.Zero(in)), in
		case in.Kind() == reflect.Func:
			args = append(args, reflect.Zero(in))
		}
	}
	return args, body
}

// describes reports whether the JSON schema in content has exactly the fields of a Go type.
func describes(content openapi3.Content, goType reflect.Type) bool {
	media := content.Get("application/json")
	return media != nil && matches(media.Schema.Value, goType)
}

func matches(s *openapi3.Schema, goType reflect.Type) bool {
	for _, alternative := range slices.Concat(s.OneOf, s.AnyOf) {
		if matches(alternative.Value, goType) {
			return true
		}
	}
	if goType.Kind() == reflect.Slice {
		return s.Items != nil && matches(s.Items.Value, goType.Elem())
	}
	var names []string
	for _, f := range reflect.VisibleFields(goType) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" && name != "-" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Equal(names, slices.Sorted(maps.Keys(s.Properties)))
}
