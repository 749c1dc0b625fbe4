package cures

import (
	"os"

	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// upWithOwnJobs starts a cluster in which each member has a jobs folder of its own.
func (c *cluster) upWithOwnJobs() {
	for _, m := range c.Members {
		c.must(os.RemoveAll(m.JobsDir()))
		kit.Mkdir(c.T, m.JobsDir())
	}
	c.up()
}

// A job is corrected on m2, and m3 has no jobs. No copy may bring the old version back.
func aCorrectedJob(c *cluster) {
	const command = "\n[command]\nrun = [\"true\"]\n"
	c.upWithOwnJobs()
	m1, m2, m3 := c.Members[0], c.Members[1], c.Members[2]
	c.put(in(m1, "jobs.d/pay.toml"), "every = \"17h\""+command)
	c.awaitOutput("roundtable job show pay", "17 ?h")
	c.put(in(m2, "jobs.d/pay.toml"), "every = \"5h\""+command)
	differ, lacks := c.alert("job_files_differ"), c.alert("settings_differ", "m3 lacks")
	for _, from := range []*drill.Member{m1, c.Get(differ.says(`the one on (\w+)`))} {
		for _, to := range []*drill.Member{m3, m2, m1} {
			c.runOn(from, lacks.command("home export", " --home "+m3.Home, "", "ssh 127.0.0.1", "ROUNDTABLE_HOME="+to.Home))
		}
		box.AwaitSlot(drill.SlotNow() + 8) // the members read their files
		c.expect("roundtable job show pay", `every 5 ?h`)
	}
	differ.ends()
	lacks.ends()
}

func aBrokenJob(c *cluster) {
	const job = "holder = true\nretries = 0\n[command]\nrun = [\"sh\", \"./work.sh\"]\n"
	c.upWithOwnJobs()
	file := c.put(in(c.last, "jobs.d/work.toml"), "evry = \"1h\"\n"+job)
	refused := c.alert("job_file_refused", "evry")
	c.put(file, job)
	refused.ends()
	c.expect("roundtable doctor", "cannot run its script")
	c.expect("roundtable job run work", "cannot run its script")
	failing := c.alert("job_failing")
	c.put(failing.says(`/\S+/work\.sh`), "true\n")
	failing.follow("job run", "NAME", failing.Subject).ends()
	c.must(os.Remove(file))
	c.alert("job_file_missing").follow("job remove", "NAME", "work").ends()
}

func aJobWithoutAStandby(c *cluster) {
	const job = "\nafter = \"1h\"\n[command]\nrun = [\"true\"]\n"
	c.upWithOwnJobs()
	file := c.put(in(c.last, "jobs.d/work.toml"), job)
	a := c.alert("job_overdue")
	c.put(file, a.says("the job needs `(.*)`")+job)
	a.ends()
}

func tooManyItems(c *cluster) {
	c.upWithOwnJobs()
	c.put(in(c.last, "jobs.d/export.sh"), `#!/bin/sh
for i in $(seq 25); do echo "{\"items\":[$(seq -s, -f "{\"place\":\"$i-%0260g\"}" 20)]}"; done`)
	file := c.put(in(c.last, "jobs.d/export.toml"), "holder = true\nafter = \"1h\"\n[command]\nrun = [\"./export.sh\"]\n")
	a := c.alert("job_items_full")
	c.appendTo(file, "[items]\n"+a.says("Lower `(\\w+)`")+" = \"1s\"\n")
	a.ends()
}

func anItemThatStays(c *cluster) {
	c.upWithOwnJobs()
	remove := c.put(in(c.last, "jobs.d/remove.sh"), "#!/bin/sh\nexit 1\n")
	c.put(in(c.last, "jobs.d/export.toml"), `holder = true
after = "1h"
retries = 0
[command]
run = ["echo", '{"items":[{"place":"far"}]}']
remove = ["./remove.sh"]
[items]
keep = "1s"
`)
	a := c.alert("job_item_stuck")
	c.put(remove, "#!/bin/sh\n")
	a.ends()
}
