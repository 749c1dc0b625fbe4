package config

// Page serves the web page and the API on a second port, with a certificate that browsers trust. The port in
// manager.api keeps the cluster's own certificate, which the members and the command line require.
type Page struct {
	Listen string `toml:"listen" change:"manager"` // listen host:port, such as `0.0.0.0:9443`; empty: off
	// file with your certificate and its chain, as PEM; a renewed one is used at once
	Cert string `toml:"cert" change:"manager"`
	Key  string `toml:"key" change:"manager" secret:"file"` // the certificate's private key, mode 0600
}

// checkPage leaves the files to the manager's checks, since a member must still start without them.
func (c *Config) checkPage(found *problems) {
	if p := c.Page; p.Listen != "" && (p.Cert == "" || p.Key == "") {
		found.add(c, "page.listen", "set both; manager.api serves the page with the cluster's own certificate",
			"needs page.cert and page.key")
	}
}
