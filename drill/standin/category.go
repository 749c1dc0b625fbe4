package standin

import (
	"context"
	"net"
	"os"
	"slices"
	"strings"
)

// apiListener is one listening address of the API and the categories that it serves.
type apiListener struct {
	address    string
	validate   bool     // check the Host header
	categories []string // nil: all
}

func (f apiListener) serves(h handler) bool {
	return f.categories == nil || h.category == "node" || slices.Contains(f.categories, h.category)
}

func (s *httpServer) supportedAPIs(f apiListener) response {
	var apis []string
	for path, h := range s.handlers {
		if f.serves(h) && !strings.HasPrefix(path, "/sim/") {
			apis = append(apis, quoteJSON(path))
		}
	}
	slices.Sort(apis)
	return response{status: 200, typeFirst: true, body: `{"apis":[` + strings.Join(apis, ",") + `]}`}
}

// listenByCategory opens the addresses of http-category-address, in lexical order.
func (s *httpServer) listenByCategory() error {
	byAddress := map[string][]string{}
	for _, v := range s.node.opts.all("http-category-address") {
		name, address, _ := strings.Cut(v, ",")
		byAddress[address] = append(byAddress[address], name)
	}
	var addresses []string
	for a := range byAddress {
		addresses = append(addresses, a)
	}
	slices.Sort(addresses)
	for _, a := range addresses {
		network := "tcp"
		at := a
		if strings.HasPrefix(a, "/") || strings.HasPrefix(a, ".") {
			network, at = "unix", s.node.opts.path(s.node.opts.dataDir, a)
			_ = os.Remove(at)
		}
		l, err := (&net.ListenConfig{}).Listen(context.Background(), network, at)
		if err != nil {
			s.node.cannotListen(a, err)
			s.node.log.log(logHTTP, levelError, site{"http_plugin.cpp", 257, "create_beast_server"}, "http service failed to start for %s: Bad address", a)
			return err
		}
		s.serve(l, apiListener{a, s.validate && network == "tcp", byAddress[a]})
		s.node.logInfo(site{"listener.hpp", 150, "log_listening"}, "start listening on %s for API categories: %s", a, strings.Join(byAddress[a], " "))
	}
	return nil
}
