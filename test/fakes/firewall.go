package fakes

import (
	"net"
	"sync/atomic"
	"testing"
)

// A firewall or NAT can forget a connection. A Firewall is a TCP proxy on loopback that does the same.

// Firewall passes connections on to one address.
type Firewall struct {
	Addr              string // host:port
	opened, forgotten atomic.Int32
}

// NewFirewall starts a firewall in front of an address. It ends with the test.
func NewFirewall(t testing.TB, to string) *Firewall {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	f := &Firewall{Addr: l.Addr().String()}
	go func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			number := f.opened.Add(1)
			out, err := new(net.Dialer).DialContext(t.Context(), "tcp", to)
			if err != nil {
				_ = in.Close()
				continue
			}
			go f.pass(number, out, in)
			go f.pass(number, in, out)
		}
	}()
	return f
}

// Forget drops all data of the present connections without closing them. New ones work.
func (f *Firewall) Forget() { f.forgotten.Store(f.opened.Load()) }

// Opened is the number of connections so far.
func (f *Firewall) Opened() int { return int(f.opened.Load()) }

func (f *Firewall) pass(number int32, to, from net.Conn) {
	defer to.Close()
	buffer := make([]byte, 32<<10)
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		if number > f.forgotten.Load() {
			if _, err := to.Write(buffer[:n]); err != nil {
				return
			}
		}
	}
}
