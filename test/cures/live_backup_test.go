package cures

import (
	"fmt"
	"regexp"
	"time"

	"roundtable/api/client"
	"roundtable/drill"
	"roundtable/test/kit"
	"roundtable/test/setup"
)

func liveBackups(c *cluster) {
	c.up()
	c.set("backup.pre_hook", quote(c.script("pre", "sleep 1000")), "backup.hook_timeout", `"4s"`, "backup.step_limit", `"33m"`)
	c.run("roundtable backup create --kind snapshot --queue 1m")
	c.awaitDeadline(33 * time.Minute)
	c.awaitOutput("roundtable history", "the hook failed") // the alert may be gone: a sweep drops a failed first backup
	c.set("backup.pre_hook", "", "backup.post_hook", quote(c.script("post", "touch "+in(c.last, "after"))),
		"backup.repositories.other.url", quote("file://"+kit.Mkdir(c.T, c.Dir, "other")), "backup.repository", `"other"`)
	c.run(backUp + " && ls after " + c.Dir + "/other/*")
	c.set("backup.volume_driver", quote(c.script("driver", "echo no-such-volume >&2; exit 1")))
	const backUpData = "roundtable backup create --kind data --queue 1m --wait"
	if setup.IsCustom() {
		c.expect(backUpData, "a volume driver copies only the data folder")
		return
	}
	c.expect(backUpData, "its output is in: roundtable logs")
	c.awaitOutput("roundtable logs "+c.last.ID+" --level error", "no-such-volume")
}

// A snapshot waits for its block to become irreversible, which never happens here.
func liveSnapshotTimeout(c *cluster) {
	c.AddNodeArgs(func(*drill.Member) []string { return []string{"--sim-lib-lag=1000"} })
	for _, m := range c.Members {
		c.write(m, "node.snapshot_every", `"0s"`)
	}
	c.up()
	c.set("backup.snapshot_timeout", `"2s"`)
	c.expect(backUp, "in 2s")
}

func liveRestores(c *cluster) {
	c.write(c.last, "node.path", quote(c.script("nodeos", `case "$*" in */elsewhere/*) exec sleep 1000; esac
exec `+built+`/simnodeos "$@"`)))
	c.up()
	c.run(backUp)
	c.set("backup.scratch", quote(kit.Mkdir(c.T, c.Dir, "elsewhere")), "backup.trial_limit", `"2s"`)
	c.expect("roundtable backup verify latest --trial --queue 1m --wait", "did not start within 2s")
	const oldStates = "find . -path '*aside*' -name shared_memory.bin | wc -l"
	c.run("roundtable backup restore latest --member m2 --queue 1m --yes --wait")
	c.expect(oldStates, "^1$")
	c.set("backup.keep_old", `"1s"`)
	c.awaitOutput(oldStates, "^0$")
}

// refusingBucket returns the URL of a bucket that has nothing, and whose requests go to the file "received".
func (c *cluster) refusingBucket() string {
	return quote("s3://missing?region=us-east-1&endpoint=" + c.receiver())
}

// credentials writes a file with an access key, and returns its path in TOML.
func (c *cluster) credentials(name, key string) string {
	return quote(c.put(in(c.here, name), fmt.Sprintf("AWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=SecretOf%[1]s\n", key)))
}

func liveRepository(c *cluster) {
	c.up()
	c.set(repository+".url", c.refusingBucket(), repository+".env_file", c.credentials("s3.env", "FIRSTKEY"))
	c.expect(backUp+"; cat received", "Credential=FIRSTKEY")
	c.credentials("s3.env", "SECONDKEY")
	c.expect(backUp+"; cat received", "Credential=SECONDKEY")

	url := "file://" + kit.Mkdir(c.T, c.Dir, "encrypted")
	c.run("roundtable backup keygen own.key")
	offline := regexp.MustCompile(`age1\w+`).FindString(c.run("roundtable backup keygen offline.key && cat offline.key"))
	c.set(repository+".url", quote(url), repository+".env_file", "", repository+".encryption_key_file", `"own.key"`,
		repository+".recipients", "["+quote(offline)+"]", repository+".upload_limit", `"64KiB"`,
		repository+".download_limit", `"1GiB"`)
	c.takesAtLeast(5*time.Second, "the upload", func() { c.run(backUp) })
	c.expect("roundtable backup list --url "+url, "error.*key")
	c.run("roundtable backup list --key-file offline.key --url " + url)
	c.set(repository+".download_limit", `"64KiB"`)
	c.takesAtLeast(5*time.Second, "the download", func() { c.run("roundtable backup verify latest --queue 1m --wait") })
	c.set(repository+".read_only", "true")
	c.expect(backUp+" --member m2", "error.*repository")
}

func liveRetention(c *cluster) {
	c.up()
	c.run(backUp)
	setOnAll := func(key, value string) {
		c.write(c.first, repository+"."+key, value)
		c.set(repository+"."+key, value)
	}
	done := func() int {
		list, err := c.api().Backups(c.T.Context(), client.BackupFilter{State: "done"})
		c.must(err)
		return len(list)
	}
	for key, value := range map[string]string{
		"keep_last": "1", "keep_daily": "1", "keep_weekly": "1", "keep_monthly": "1", "keep_within": `"1s"`,
		"keep_bytes": `"1KiB"`,
	} {
		c.run(backUp)
		kit.AwaitEqual(c.T, patience, "backups without a rule", done, 2)
		setOnAll(key, value)
		kit.AwaitEqual(c.T, patience, "backups with "+key, done, 1)
		setOnAll(key, "")
	}
}
