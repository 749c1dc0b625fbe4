package cures

import (
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
)

func aMissingBackupKey(c *cluster) {
	c.up()
	c.write(c.last, "backup.repositories.default.encryption_key_file", `"backup.key"`)
	a := c.alert("alarm.backup")
	c.expect(a.command("config check"), "encryption_key_file.*put the file there")
	c.run("roundtable backup keygen backup.key")
	a.ends()
}

func aMissingShare(c *cluster) {
	c.up()
	c.run(backUp + " && roundtable plan add proof --action verify --every 1d --retries 0")
	c.run("cd " + c.Dir + " && mv backups unmounted")
	c.expect(backUp, "failed")
	c.expect("roundtable plan run proof --wait", "failed")
	backup, plan := c.alert("backup_failed"), c.alert("plan_failed")
	c.run("cd " + c.Dir + " && mv -T unmounted backups")
	plan.follow("plan run", "NAME", plan.Subject).ends()
	backup.follow("backup create").ends()
}

// The bucket answers only for its rules, so its backups fail.
func aHarmfulBucketRule(c *cluster) {
	var removed atomic.Bool
	bucket := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case !r.URL.Query().Has("lifecycle"):
			http.Error(w, "<Error><Code>NoSuchBucket</Code></Error>", http.StatusNotFound)
		case removed.Load():
			http.Error(w, "<Error><Code>NoSuchLifecycleConfiguration</Code></Error>", http.StatusNotFound)
		default:
			_, _ = io.WriteString(w, "<Rules><Rule><ID>tidy</ID><Status>Enabled</Status>"+
				"<Expiration><Days>30</Days></Expiration></Rule></Rules>")
		}
	}))
	c.T.Cleanup(bucket.Close)
	for _, m := range c.Members {
		c.write(m, repository+".url", quote("s3://backups?region=test&anonymous=true&endpoint="+bucket.URL))
	}
	c.up()
	c.expect(backUp, "failed")
	a := c.alert("bucket_rule", `rule "tidy" expires current objects`)
	for _, m := range c.Members {
		c.runOn(m, "until roundtable status | grep 'only old versions'; do sleep 1; done")
	}
	a.says("Remove the rule")
	removed.Store(true)
	a.ends()
}

func aDamagedBackup(c *cluster) {
	c.up()
	c.run(backUp + " && find " + c.Repository() + " -type f -path '*pack*' -exec truncate -s 10 {} +")
	c.expect("roundtable backup verify latest --wait", "damaged")
	a := c.alert("backup_damaged").follow("backup create")
	c.run("roundtable backup verify latest --queue 1m --wait")
	a.follow("backup rm").ends()
}
