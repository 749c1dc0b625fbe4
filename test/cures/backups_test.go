package cures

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
	c.run("mv ../backups ../unmounted")
	c.expect(backUp, "failed")
	c.expect("roundtable plan run proof --wait", "failed")
	backup, plan := c.alert("backup_failed"), c.alert("plan_failed")
	c.run("mv -T ../unmounted ../backups")
	plan.follow("plan run", "NAME", plan.Subject).ends()
	backup.follow("backup create").ends()
}

func aDamagedBackup(c *cluster) {
	c.up()
	c.run(backUp + " && find ../backups -type f -path '*pack*' -exec truncate -s 10 {} +")
	c.expect("roundtable backup verify latest --wait", "damaged")
	a := c.alert("backup_damaged").follow("backup create")
	c.run("roundtable backup verify latest --queue 1m --wait")
	a.follow("backup rm").ends()
}
