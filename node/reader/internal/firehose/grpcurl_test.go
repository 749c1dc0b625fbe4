package firehose

import (
	"bufio"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"connectrpc.com/connect"
	"connectrpc.com/grpcreflect"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"roundtable/node/reader/internal/block"
)

// reflectBy sends reflection's requests to one version of it. Both have the same messages.
type reflectBy struct {
	client  *Client
	version string
}

func (r reflectBy) Do(req *http.Request) (*http.Response, error) {
	req.URL.Path = "/grpc.reflection." + r.version + ".ServerReflection/" + reflectMethod
	return authClient{r.client}.Do(req)
}

func TestReflectionDescribesServicesAndPayload(t *testing.T) {
	r := serve(t, Config{Source: newMemory()})
	for _, version := range []string{"v1", "v1alpha"} {
		for _, name := range append([]string{block.Type}, services...) {
			stream := grpcreflect.NewClient(reflectBy{r.Client, version}, r.url, connect.WithGRPC()).NewStream(t.Context())
			described, err := stream.FileContainingSymbol(protoreflect.FullName(name))
			_, _ = stream.Close()
			if err != nil {
				t.Fatalf("%s, %s: %v", version, name, err)
			}
			files, err := protodesc.NewFiles(&descriptorpb.FileDescriptorSet{File: described})
			if err == nil {
				_, err = files.FindDescriptorByName(protoreflect.FullName(name))
			}
			if err != nil {
				t.Errorf("%s, %s: %v", version, name, err)
			}
		}
	}
}

// grpcurl is built on grpc-go, and so checks the protocol with another implementation.
func TestGrpcurl(t *testing.T) {
	installed, _ := filepath.Glob("../../../../.tools/bin/grpcurl-*")
	if len(installed) == 0 || testing.Short() {
		t.Skip("needs `make grpcurl`, and no -short")
	}
	certs, files := member(t)
	c := newChain("main", 40, 2000)
	for name, secure := range map[string]bool{"plaintext": false, "TLS": true} {
		t.Run(name, func(t *testing.T) {
			cfg := Config{Source: newMemory(c[2:]...), ChainName: "jungle4", Authorize: tokenOrMember}
			flags := []string{"-plaintext", "-H", "x-api-key: good"}
			if secure {
				cfg.TLS = certs.API(func(string) {})
				flags = []string{"-cacert", files.CA, "-H", "authorization: Bearer good"}
			}
			r := serve(t, cfg)
			grpcurl := func(request, method string) *exec.Cmd {
				return exec.CommandContext(t.Context(), installed[0], append(flags, "-d", request, r.dial.Address, method)...)
			}
			decoded := `"number": 39` // a field of the payload; the envelopes have numbers as strings
			for _, test := range []struct{ method, request, want string }{
				{"list", "", relayService},
				{"describe", "", "rpc Block ( .sf.firehose.v2.SingleBlockRequest )"},
				{streamPath[1:], `{"start_block_num": 2, "stop_block_num": 39}`, decoded},
				{streamPath[1:], `{"start_block_num": -2, "stop_block_num": 38, "final_blocks_only": true}`, "STEP_FINAL"},
				{streamPath[1:], `{"cursor": "x"}`, "Code: InvalidArgument"},
				{fetchPath[1:], `{"block_number": {"num": 39}}`, decoded},
				{fetchPath[1:], `{"block_number": {"num": 41}}`, "Code: NotFound"},
				{infoPath[1:], `{}`, `"chainName": "jungle4"`},
				{healthCheckPath[1:], `{}`, `"status": "SERVING"`},
			} {
				out, _ := grpcurl(test.request, test.method).CombinedOutput()
				if !strings.Contains(string(out), test.want) {
					t.Errorf("%s %s: no %q in:\n%.2000s", test.method, test.request, test.want, out)
				}
			}

			// A relayer's stream has no end but a drain.
			relay := grpcurl(`{"burst": 2}`, relayPath[1:])
			var stderr strings.Builder
			relay.Stderr = &stderr
			stdout, err := relay.StdoutPipe()
			if err == nil {
				err = relay.Start()
			}
			if err != nil {
				t.Fatal(err)
			}
			var found bool
			for lines := bufio.NewScanner(stdout); lines.Scan(); {
				found = found || strings.Contains(lines.Text(), decoded)
				if lines.Text() == "}" {
					if err := r.Drain(t.Context()); err != nil {
						t.Error(err)
					}
				}
			}
			if err := relay.Wait(); !found || !strings.Contains(stderr.String(), "stopping, with head block 40") {
				t.Errorf("decoded a block: %t; %v: %s", found, err, &stderr)
			}
		})
	}
}
