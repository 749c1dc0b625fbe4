package install

import (
	"regexp"
	"strings"
	"testing"
	"time"
)

// TestUnitsOnTheOldestSystemd and TestUnits run stand-ins for the manager under the packaged units.
func TestUnitsOnTheOldestSystemd(t *testing.T) { checkUnits(t, oldestDebian) }
func TestUnits(t *testing.T)                   { checkUnits(t, usualDebian) }

// managerStandIn tries two system calls, and takes two seconds for its handoff. No systemd knows the call 1000.
const managerStandIn = `import ctypes, errno, signal, time
libc = ctypes.CDLL(None, use_errno=True)
def answer(result): return errno.errorcode[ctypes.get_errno()] if result else "allowed"
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
print("new:", answer(libc.syscall(1000)), "privileged:", answer(libc.chown(b"/nowhere", 0, 0)), flush=True)
signal.sigwait([signal.SIGTERM])
time.sleep(2)
open("/var/log/stops", "a").write("handoff\n")
`

// tunnels have the ordering of the real units.
var tunnels = map[string]string{
	"wg-quick@":  "After=network-online.target nss-lookup.target\nWants=network-online.target nss-lookup.target",
	"tailscaled": "After=network-pre.target NetworkManager.service systemd-resolved.service\nWants=network-pre.target",
}

func checkUnits(t *testing.T, d debian) {
	d.need(t, "v0.0.1")
	m := d.boot(t, "none", "bare").up()
	m.put(build(t, "v0.0.1").deb, "/root/")
	m.run(read(t, "install.md", "## The package").take("", 0))
	m.run("roundtable instance add testnet; install -m 666 /dev/null /var/log/stops")
	m.write("/usr/local/lib/manager.py", "644", managerStandIn)
	for _, unit := range []string{"roundtable", "roundtable@"} {
		m.write("/etc/systemd/system/"+unit+".service.d/test.conf", "644", "[Service]\nType=exec\nWatchdogSec=0\n"+
			"ReadWritePaths=/var/log/stops\nExecStart=\nExecStart=/usr/bin/python3 /usr/local/lib/manager.py\n")
	}
	for unit, order := range tunnels {
		m.write("/etc/systemd/system/"+unit+".service", "644", "[Unit]\n"+order+"\n[Service]\nType=oneshot\n"+
			"RemainAfterExit=yes\nExecStart=/bin/true\nExecStop=/bin/sh -c 'echo tunnel >> /var/log/stops'\n")
	}
	m.run("systemctl daemon-reload")

	for _, unit := range []string{"roundtable", "roundtable@testnet"} { // alone, so that neither waits for the other
		m.run("truncate -s 0 /var/log/stops; systemctl start wg-quick@wg0 tailscaled " + unit)
		m.checkSystemCalls(unit)
		m.reboot()
		if got, want := m.run("xargs < /var/log/stops"), "handoff tunnel tunnel"; got != want {
			t.Errorf("%s: got the stops %q, want %q", unit, got, want)
		}
	}
}

// checkSystemCalls judges what managerStandIn has logged.
func (m *machine) checkSystemCalls(unit string) {
	m.t.Helper()
	want := "new: ENOSYS privileged: EPERM"
	if regexp.MustCompile(`^systemd 247\b`).MatchString(m.run("systemctl --version")) {
		want = strings.Replace(want, "EPERM", "ENOSYS", 1) // it has one answer for all calls outside an allow list
	}
	answers := "journalctl --boot --output cat --identifier " + unit
	m.until("the stand-in has tried its calls", answers, "new: ")
	m.expect(answers, "^"+want+"$")
}

// reboot lets systemd shut the machine down, and starts it again.
func (m *machine) reboot() {
	m.t.Helper()
	m.run("systemd-run --on-active 100ms --timer-property AccuracySec=1ms reboot") // after this shell has ended
	if out, err := command(m.t, 5*time.Minute, "docker", "wait", m.name); err != nil {
		m.t.Fatalf("%s does not shut down: %v: %s", m.name, err, out)
	}
	power(true, m)
	m.up()
}
