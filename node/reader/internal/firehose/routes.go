package firehose

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"connectrpc.com/connect"
	"connectrpc.com/grpchealth"
	"connectrpc.com/grpcreflect"

	"roundtable/node/reader/internal/block"
	_ "roundtable/node/reader/internal/pb/antelope" // reflection must describe the payload
)

const (
	streamService = "sf.firehose.v2.Stream"
	fetchService  = "sf.firehose.v2.Fetch"
	infoService   = "sf.firehose.v2.EndpointInfo"
	relayService  = "sf.bstream.v1.BlockStream"

	streamPath      = "/" + streamService + "/Blocks"
	fetchPath       = "/" + fetchService + "/Block"
	infoPath        = "/" + infoService + "/Info"
	relayPath       = "/" + relayService + "/Blocks"
	healthCheckPath = "/" + grpchealth.HealthV1ServiceName + "/Check"
	healthWatchPath = "/" + grpchealth.HealthV1ServiceName + "/Watch"
	httpHealthPath  = "/healthz"
	reflectMethod   = "ServerReflectionInfo"
)

var services = []string{
	streamService, fetchService, infoService, relayService,
	grpchealth.HealthV1ServiceName, grpcreflect.ReflectV1ServiceName, grpcreflect.ReflectV1AlphaServiceName,
}

type route struct {
	handler       http.Handler
	quota         *quota
	public        bool // needs no credentials
	bidirectional bool // the client may send requests at any time
}

func (s *Server) newRoutes() map[string]route {
	options := connect.WithHandlerOptions(
		connect.WithReadMaxBytes(maxRequest),
		connect.WithCompression("gzip", gzipReaders(maxRequest), newGzipWriter),
		connect.WithCompression("zstd", zstdReaders(maxRequest), newZstdWriter),
		connect.WithCompressMinBytes(minCompressSize),
	)
	// Separate quotas keep long-running and unauthenticated calls from crowding out the others.
	calls := func() *quota { return &quota{limit: max(minCalls, s.limits.Streams)} }
	_, health := grpchealth.NewHandler(healthChecker{s}, options)
	reflector := grpcreflect.NewStaticReflector(services...)
	reflections := calls()
	v1Path, v1 := grpcreflect.NewHandlerV1(reflector, options)
	alphaPath, alpha := grpcreflect.NewHandlerV1Alpha(reflector, options)
	return map[string]route{
		streamPath:                {handler: streamHandler(s, streamPath, s.stream, options), quota: &s.streams},
		relayPath:                 {handler: streamHandler(s, relayPath, s.relay, options), quota: &s.streams},
		fetchPath:                 {handler: streamHandler(s, fetchPath, s.fetch, options), quota: calls()},
		infoPath:                  {handler: unaryHandler(s, infoPath, s.info, options), quota: calls()},
		healthCheckPath:           {handler: health, quota: calls(), public: true},
		healthWatchPath:           {handler: health, quota: calls(), public: true},
		v1Path + reflectMethod:    {handler: v1, quota: reflections, bidirectional: true},
		alphaPath + reflectMethod: {handler: alpha, quota: reflections, bidirectional: true},
	}
}

func streamHandler[Req, Res any](
	s *Server, path string, serve func(context.Context, *Req, *connect.ServerStream[Res]) error,
	options connect.HandlerOption,
) http.Handler {
	return connect.NewServerStreamHandlerSimple(path,
		func(ctx context.Context, req *Req, out *connect.ServerStream[Res]) error {
			return s.toClientError(ctx, serve(ctx, req, out))
		}, options)
}

func unaryHandler[Req, Res any](
	s *Server, path string, serve func(context.Context, *Req) (*Res, error), options connect.HandlerOption,
) http.Handler {
	return connect.NewUnaryHandlerSimple(path, func(ctx context.Context, req *Req) (*Res, error) {
		res, err := serve(ctx, req)
		return res, s.toClientError(ctx, err)
	}, options)
}

// healthChecker reports SERVING once the Source has a block and knows where its blocks begin, until the server starts
// draining.
type healthChecker struct{ *Server }

func serving(span block.Span) bool { return span.First != 0 && !span.Searching }

func (h healthChecker) ready() bool {
	span, _ := h.cfg.Source.Span()
	return serving(span) && h.draining.Err() == nil
}

// ServeHTTP is Firehose's health check for load balancers that do not speak gRPC.
func (h healthChecker) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	ready := h.ready()
	w.Header().Set("Content-Type", "application/json")
	if !ready {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	_, _ = fmt.Fprintf(w, "{\"is_ready\":%t}\n", ready) // fails only if the client has disconnected
}

func (h healthChecker) Check(_ context.Context, req *grpchealth.CheckRequest) (*grpchealth.CheckResponse, error) {
	if req.Service != "" && !slices.Contains(services, req.Service) {
		return nil, errorf(connect.CodeNotFound, "no service %.100q: leave the name empty", req.Service)
	}
	status := grpchealth.StatusServing
	if !h.ready() {
		status = grpchealth.StatusNotServing
	}
	return &grpchealth.CheckResponse{Status: status}, nil
}

func (h healthChecker) Watch(ctx context.Context, _ *grpchealth.CheckRequest, changed func()) (func(), error) {
	ctx, stop := context.WithCancel(ctx)
	go func() {
		if _, err := h.await(ctx, serving); err != nil {
			return
		}
		changed()
		select {
		case <-h.draining.Done():
			changed()
		case <-ctx.Done():
		}
	}()
	return stop, nil
}
