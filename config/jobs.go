package config

// Jobs is where this member finds its job files.
type Jobs struct {
	Dir string `toml:"dir" change:"manager"` // folder of job files (NAME.toml) and their keys; default: jobs.d in the home
}
