package cures

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/setup"
)

// upWithGrowingStates starts a cluster whose state databases are as full as fill says, as long as they have 1 GiB.
func (c *cluster) upWithGrowingStates() (fill func(freeMiB int)) {
	for _, m := range c.Members {
		c.wrap(m, `if { echo "$@"; cat node/config/config.ini; } | grep -q 'db-size-mb[ =]*1280'; then rm -f space
elif [ -e space ]; then set -- "$@" --sim-slow-start 20s; fi`)
	}
	c.up()
	return func(freeMiB int) {
		for _, m := range c.Members {
			c.put(in(m, "space"), fmt.Sprintf("state 1024 %d\n", freeMiB))
		}
	}
}

func aFillingState(c *cluster) {
	fill := c.upWithGrowingStates()
	c.run("echo max-clients = 30 | roundtable config set --overlay - --wait")
	fill(160)
	c.alert("state_full").follow("config set").ends()
	c.expect("roundtable config get overlay", "max-clients = 30")
}

func aFullState(c *cluster) {
	c.upWithGrowingStates()(100)
	c.alert("no_holder", "starting again, after it ended with out_of_memory")
	c.alert("state_full", "is full").follow("config set").ends()
}

func aStateSizeInTheArguments(c *cluster) {
	c.AddNodeArgs(func(*drill.Member) []string { return []string{"--chain-state-db-size-mb=1024"} })
	c.upWithGrowingStates()(160)
	a := c.alert("state_full", "node.args of m1, m2")
	for _, m := range c.Members {
		box.EditConfig(c.T, m, map[string]string{`mb=1024`: "mb=" + a.says(`to (\d+) in node.args`)})
	}
	a.ends()
}

const historyINI = "plugin = eosio::state_history_plugin\ntrace-history = true\ndisable-replay-opts = true\n" +
	"state-history-endpoint = 127.0.0.1:0\n"

func aFullHistoryDisk(c *cluster) {
	if os.Geteuid() != 0 {
		c.T.Skip("only root can mount a disk")
	}
	box.Mount(c.T, in(c.last, "history"), 100<<20)
	c.put(iniOf(c.last), historyINI+"state-history-dir = "+in(c.last, "history"))
	c.up()
	c.run("head -c 87M /dev/zero > history/ballast")
	a := c.alert("disk_full")
	c.must(os.Remove(filepath.Join(a.says(`the disk with (\S+)`), "ballast")))
	a.ends()
}

// The package passes its check, dies on the member's data, and then in every rebuild.
func aBadPackage(c *cluster) {
	c.withoutLocalSources()
	c.put(iniOf(c.last), "")
	c.write(c.last, "node.crash_budget", "2")
	c.wrap(c.last, ":")
	c.up()
	c.run("cp " + c.snapshotOf(c.last) + " " + box.DataPath(c.last, "snapshots"))
	c.wrap(c.last, `case "$*" in *--snapshot*|*--replay*) kill -SEGV $$; esac; (sleep 2; kill -SEGV $$) &`)
	c.alert("program_replaced")
	c.expect("roundtable restart m2 --wait", "failed")
	a := c.alert("member_unfit", "install the previous package")
	c.wrap(c.last, ":")
	a.follow("restart").ends()
}

func aNewPackage(c *cluster) {
	c.wrap(c.last, ": old")
	c.up()
	c.wrap(c.last, ": new")
	c.alert("program_replaced").follow("restart").ends()
}

func aWrapperWithoutExec(c *cluster) {
	c.wrap(c.last, built+`/simnodeos "$@"; exit`)
	c.up()
	a := c.alert("node_wrapped")
	c.wrap(c.last, a.says("exec")+" "+built+`/simnodeos "$@"`)
	c.alert("program_replaced").follow("restart")
	a.ends()
}

func halfAnUpgrade(c *cluster) {
	c.up()
	c.run("roundtable upgrade $(ls versions | tail -1) --members m2 --yes --wait")
	c.alert("versions_differ").follow("upgrade").ends()
}

// The first member is like a host that has joined after an upgrade.
func aHostWithoutTheVersion(c *cluster) {
	c.up()
	c.runOn(c.first, "mv versions/$(ls versions | tail -1) download")
	c.runOn(c.last, "roundtable upgrade $(ls versions | tail -1) --members m2 --yes --wait")
	a := c.alert("versions_differ", "on m1, first")
	folder := a.says(`the home has (versions/[^,]+)`)
	c.expect("! "+a.command("upgrade")+" 2>&1", `(?s)m1.*the home's `+folder+` with a run.toml`)
	c.runOn(c.first, "mv download "+folder)
	a.follow("upgrade").ends()
}

// The last node comes back with data from before the others' block logs begin.
func aStrandedNode(c *cluster) {
	c.up()
	folders := setup.FoldersOf(c.last.Home)
	c.whileStopped(c.last, func() { c.run("tar -cSPf old.tar --ignore-failed-read " + strings.Join(folders.All(), " ")) })
	later := drill.SlotNow() + 64
	c.AwaitHealthy()
	for _, m := range c.Members[:2] {
		c.runOn(m, "roundtable backup restore --replace-history --queue 1m --yes --wait --snapshot "+c.snapshotOf(m))
	}
	box.AwaitSlot(later)
	c.whileStopped(c.last, func() {
		c.must(folders.Delete())
		c.run("tar -xPf old.tar")
	})
	a, effect := c.alert("node_stranded"), c.alert("node_without_blocks")
	c.expect("roundtable doctor", "peers may no longer have block")
	a.follow("backup restore", "FILE", c.snapshotOf(c.Members[1])).ends()
	effect.ends()
}

func nothingToRecoverFrom(c *cluster) {
	c.withoutLocalSources()
	c.up()
	a := c.alert("cannot_recover")
	a.says("or a backup")
	c.run(backUp)
	a.ends()
	c.must(c.KillNode(c.T.Context(), c.last))
	c.awaitOutput("roundtable operations", "restore.* done")
}

func aDirtyState(c *cluster) {
	c.withoutLocalSources()
	c.up()
	c.must(c.KillNode(c.T.Context(), c.last))
	c.alert("alarm.dirty").follow("backup restore", "FILE|URL", c.snapshotOf(c.first)).ends()
}

func aBadBootstrap(c *cluster) {
	c.write(c.last, "bootstrap.snapshot", quote(c.put(in(c.last, "empty.bin"), "")))
	c.must(c.Start())
	a := c.alert("alarm.bootstrap")
	a.says("Correct or remove that key")
	c.awaitMember(c.first, "produces", func(m wire.Member) bool { return m.LIB > 2 })
	c.write(c.last, "bootstrap.snapshot", quote(c.snapshotOf(c.first)))
	a.ends()
}

func aHistoryWithoutState(c *cluster) {
	c.withoutLocalSources()
	c.appendTo(iniOf(c.last), historyINI)
	c.up()
	snapshot := c.snapshotOf(c.last)
	c.whileStopped(c.last, func() { c.run("rm -r " + box.DataPath(c.last, "state")) })
	c.alert("snapshot_needed", "configure one that does, or remove it")
	c.write(c.last, "bootstrap.genesis", "")
	a := c.alert("snapshot_needed", "put one into")
	c.run("cp " + snapshot + " " + a.says(`put one into (\S+),`))
	a.ends()
	c.expect("find "+c.last.Home+"/ -name trace_history.log", "^"+box.DataPath(c.last, "state-history/trace_history.log")+"$")
}

func dataSetAside(c *cluster) {
	c.up()
	c.run("roundtable backup restore --replace-history --yes --wait --snapshot " + c.snapshotOf(c.last))
	a := c.alert("data_set_aside")
	c.run("mv " + a.says(` in (\S+); move or delete`) + " archive")
	a.ends()
}

func aLostRecordOfVotes(c *cluster) {
	c.up()
	c.here = c.first
	c.awaitOutput("ls node/data/finalizers", "safety.dat")
	c.awaitMember(c.first, "has voted", func(m wire.Member) bool { return m.LIB > 10 })
	c.whileStopped(c.first, func() { c.run("mv node/data/finalizers/safety.dat .") })
	a := c.alert("alarm.votes")
	c.run("mv safety.dat node/data/" + a.says("finalizers/safety.dat"))
	a.ends()
}
