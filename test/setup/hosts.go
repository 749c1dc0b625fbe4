package setup

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"roundtable/test/kit"
)

// ownHostsVariable is set in a test program that has its own /etc/hosts.
const ownHostsVariable = "ROUNDTABLE_TEST_OWN_HOSTS"

// UseOwnHostsFile starts this program again in a mount namespace with a copy of /etc/hosts, so that it can name its
// hosts without changing the machine. It returns nil if that is done already or not needed. Without root, only
// 127.0.0.1 gets a name.
func UseOwnHostsFile() error {
	if !IsCustom() || os.Geteuid() != 0 || os.Getenv(ownHostsVariable) != "" {
		return nil
	}
	unshare, err1 := exec.LookPath("unshare")
	self, err2 := os.Executable()
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	const script = `set -e; copy=$(mktemp); cat /etc/hosts > "$copy"; chmod 644 "$copy"
		mount --bind "$copy" /etc/hosts; rm "$copy"; exec "$@"`
	args := append([]string{unshare, "--mount", "sh", "-c", script, "sh", self}, os.Args[1:]...)
	return syscall.Exec(unshare, args, append(os.Environ(), ownHostsVariable+"=1"))
}

// byHostName returns a peer's address with a name in place of its IP address.
func byHostName(t kit.TB, address string) string {
	t.Helper()
	host, rest, _ := strings.Cut(address, ":")
	if host == "127.0.0.1" {
		return "localhost:" + rest
	}
	if net.ParseIP(host) == nil || os.Getenv(ownHostsVariable) == "" {
		return address
	}
	name := "host-" + strings.ReplaceAll(host, ".", "-") + ".test"
	hosts, err := os.OpenFile("/etc/hosts", os.O_WRONLY|os.O_APPEND, 0)
	must(t, err)
	_, err = fmt.Fprintf(hosts, "\n%s %s\n", host, name)
	must(t, errors.Join(err, hosts.Close()))
	return name + ":" + rest
}
