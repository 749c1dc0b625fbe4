package attach

import (
	"fmt"
	"strings"
	"testing"
)

func TestThePlanWarnsOfDataInAVolume(t *testing.T) {
	anonymous := strings.Repeat("ab", 32)
	mounted := func(kind, name, more string) *machine {
		m := newMachine(t, containerINI)
		m.inContainer(more + fmt.Sprintf(`"Mounts":[{"Type":%q,"Name":%q,"Source":"DIR/data"}],`, kind, name))
		return m
	}
	mounted("bind", "", "").planHas("!volume")
	mounted("volume", "chain", "").planHas("DIR/data is in the volume chain", "docker system prune --volumes")
	mounted("volume", anonymous, "").planHas("the anonymous volume abababababab,")

	m := mounted("volume", anonymous, `"HostConfig":{"AutoRemove":true},`)
	m.options.StartCommand = "true"
	m.options.StopCommand = "true"
	m.refuses("deletes when the container stops")
}

func TestThePlanNamesAContainersNetworks(t *testing.T) {
	m := newMachine(t, containerINI+"p2p-peer-address = relay:9876\np2p-peer-address = p2p.example.org:9876\n")
	m.inContainer("")
	m.answers["docker inspect"] = strings.Replace(m.answers["docker inspect"], `"Ports"`,
		`"Networks":{"chain":{"Aliases":["nodeos","cccccccccccc"]}},"Ports"`, 1)
	m.planHas("network chain: other containers no longer reach nodeos as bp or nodeos\n", "the peer relay:9876", "!example.org")
}

func TestThePlanNamesAnAliasThatBeginsTheContainersID(t *testing.T) {
	ctr := &container{ID: "db" + strings.Repeat("0", 62), Name: "/bp"}
	ctr.NetworkSettings.Networks = map[string]network{"chain": {Aliases: []string{"db", ctr.ID[:12]}}}
	p := &Plan{Settings: &Settings{}}
	p.listNetworks(ctr)
	if got, want := fmt.Sprint(*p.Settings), "as bp or db]"; !strings.Contains(got, want) {
		t.Errorf("got %s, want %q in it", got, want)
	}
}

func TestAContainersProgramIsFoundOnTheHost(t *testing.T) {
	m := newMachine(t, containerINI)
	m.inContainer("")
	m.write("bin/nodeos", "#!/no/such/interpreter\n")
	t.Setenv("PATH", m.dir+"/host")
	hostNodeos := strings.Replace(fakeNodeos, "exec echo", "exec /bin/echo", 1)
	m.refuses("exists only in the container")

	m.write("host/nodeos", strings.Replace(hostNodeos, "v1.2.2", "v1.1.0", 1))
	m.refuses("DIR/host/nodeos is version v1.1.0")

	want := m.write("host/nodeos", hostNodeos)
	if got := m.plan().Program; got != want {
		t.Errorf("got %s, want %s", got, want)
	}

	m.options.Program = m.dir + "/typo"
	m.refuses("DIR/typo does not run")
}
