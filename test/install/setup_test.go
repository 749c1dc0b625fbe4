package install

import (
	"fmt"
	"net"

	"roundtable/test/box"
	"roundtable/test/setup"
)

// This file gives a site the custom setup of test/setup. In the default setup, its functions change nothing.

const (
	// disks has the folders outside the home. /var/lib is a real file system.
	disks = "/var/lib/disks"

	storeAuthority = "/etc/ssl/store-ca.pem"
)

// customFolders returns the lines of config.ini that move a node's data.
func customFolders() string {
	if !setup.IsCustom() {
		return ""
	}
	return fmt.Sprintf(`blocks-dir = %[1]s/large/log
blocks-log-stride = %[2]d
blocks-retained-dir = retained
state-dir = db/memory
snapshots-dir = %[1]s/slow/snaps
state-history-dir = ship
`, disks, setup.BlocksPerStride)
}

// makeDisks creates what customFolders needs, for the user who runs nodeos.
func (m *machine) makeDisks(user string) {
	if setup.IsCustom() {
		m.run(fmt.Sprintf("mkdir -p %[1]s/large %[1]s/hdd/snaps; ln -s hdd %[1]s/slow; chown -R %[2]s: %[1]s", disks, user))
	}
}

// linkHome makes the package's empty home a link to another disk. The unit is left to init and attach.
func (m *machine) linkHome() {
	if setup.IsCustom() {
		m.run("mkdir /var/lib/ssd; mv /var/lib/roundtable /var/lib/ssd/home; ln -s ssd/home /var/lib/roundtable")
	}
}

// allowDisks creates the disks of a new host, and lets the service write there.
func (m *machine) allowDisks() {
	if !setup.IsCustom() {
		return
	}
	m.makeDisks("roundtable")
	m.run(read(m.t, "install.md", "## Three hosts").take("nodeos' data elsewhere", 0, "/data/nodeos", disks))
}

// resave saves files again, as the setup's user does.
func (m *machine) resave(files ...string) {
	if !setup.IsCustom() {
		return
	}
	for _, file := range files {
		m.enter("cat > "+file, setup.AsSaved(m.name+"/"+file, m.run("cat "+file)))
	}
}

// putStoreBehindProxy leaves the hosts no way to the S3 server at a URL but an HTTPS proxy. Call it before they boot.
func (s *site) putStoreBehindProxy(server string) {
	if !setup.IsCustom() {
		return
	}
	listener, err := new(net.ListenConfig).Listen(s.t.Context(), "tcp", s.gateway+":0")
	box.Must(s.t, err)
	s.proxy = setup.NewProxy(s.t, server)
	s.proxy.Serve(listener)
	s.s3 = "https://" + setup.StoreHost
	s.proxyVariables = []string{"https_proxy=http://" + listener.Addr().String(), "no_proxy=.example.org"}
}

// useProxy follows the manual's advice for a host behind a proxy.
func (s *site) useProxy(m *machine) {
	if s.proxy == nil {
		return
	}
	m.write(storeAuthority, "644", setup.AsSaved(m.name, s.proxy.Certificate))
	environment := ""
	for _, variable := range s.proxyVariables {
		environment += variable + "\n"
	}
	m.write("/etc/roundtable/environment", "600", environment)
}

// credentials returns the text of s3.env.
func (s *site) credentials() string {
	if s.proxy == nil {
		return s3Credentials
	}
	return s3Credentials + "\nSSL_CERT_FILE=" + storeAuthority
}
