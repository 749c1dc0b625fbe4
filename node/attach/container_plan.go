package attach

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strings"
)

// anonymousVolume matches the name that an engine makes up for a volume.
var anonymousVolume = regexp.MustCompile(`^[0-9a-f]{64}$`)

// planContainer names what the node loses with its container, and what the engine may do once that has stopped.
func (p *Plan) planContainer(ctr *container) error {
	if ctr == nil {
		return nil
	}
	p.listNetworks(ctr)
	if p.Node.Isolated {
		p.listContainerPeers()
	}
	return p.planVolumes(ctr)
}

// planVolumes warns of each volume that holds the node's files. The engine does not know that the manager uses them.
func (p *Plan) planVolumes(ctr *container) error {
	n := &p.Node
	layout, err := locateData(n)
	if err != nil {
		return err
	}
	var warned []string
	for _, path := range append(layout.writes, n.ConfigFile) {
		m := ctr.mountOf(path)
		if m == nil || m.Type != "volume" || m.device != "" || slices.Contains(warned, m.Name) {
			continue
		}
		warned = append(warned, m.Name)
		volume := "the volume " + m.Name
		isAnonymous := anonymousVolume.MatchString(m.Name)
		if isAnonymous {
			volume = fmt.Sprintf("the anonymous volume %.12s", m.Name)
		}
		if isAnonymous && ctr.HostConfig.AutoRemove {
			return &Problem{
				fmt.Sprintf("%s is in %s, which %s deletes when the container stops (--rm)", path, volume, n.Engine),
				"copy it to a folder of the host, and run the container with that folder mounted",
			}
		}
		addPlanLine(&p.Settings.warnings, "%s is in %s, which %s will take for unused: `%[3]s system prune --volumes` "+
			"and `%[3]s compose down -v` would delete it under the running node. Turn such jobs off, "+
			"or first move it to a folder of the host", path, volume, n.Engine)
	}
	return nil
}

// shortIDLength is the length of the abbreviated ID, which an engine adds to a container's aliases.
const shortIDLength = 12

// listNetworks names the addresses at which other containers reach the node.
func (p *Plan) listNetworks(ctr *container) {
	networks := ctr.NetworkSettings.Networks
	for _, name := range slices.Sorted(maps.Keys(networks)) {
		if name == "host" || name == "none" {
			continue
		}
		var known []string
		if name != "bridge" { // Docker's default network has no names
			known = append(known, ctr.name())
		}
		for _, alias := range append(slices.Clone(networks[name].Aliases), networks[name].IPAddress) {
			isID := len(alias) >= shortIDLength && strings.HasPrefix(ctr.ID, alias)
			if alias != "" && !isID && !slices.Contains(known, alias) {
				known = append(known, alias)
			}
		}
		p.Settings.drop("the container's network %s: other containers no longer reach nodeos as %s",
			name, cmp.Or(strings.Join(known, " or "), "before"))
	}
}

// listContainerPeers names the peers whose names the host may not know.
func (p *Plan) listContainerPeers() {
	for _, peer := range p.Node.All("p2p-peer-address") {
		if host, _, _ := splitListener(peer); isContainerName(host) {
			p.Settings.drop("the peer %s, if only containers know it by that name; add its address to node.peers", peer)
		}
	}
}

func isContainerName(host string) bool {
	hasNoDomain := !strings.Contains(host, ".") && net.ParseIP(host) == nil && host != "localhost"
	return hasNoDomain || isNameOfHost(host)
}
