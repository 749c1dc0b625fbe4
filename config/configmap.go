package config

import (
	"path/filepath"
	"regexp"
	"strings"

	"roundtable/internal/kube"
)

// Valid Kubernetes names: [namespace/]ConfigMap, and a ConfigMap key.
var (
	mapPattern = regexp.MustCompile(`^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?/)?[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$`)
	keyPattern = regexp.MustCompile(`^[A-Za-z0-9_-][A-Za-z0-9._-]{0,252}$`)
)

// TemplateMap returns the ConfigMap that holds the config.ini template, or false if none is configured.
func (c *Config) TemplateMap() (kube.ConfigMap, bool) {
	namespace, name, ok := strings.Cut(c.Node.ConfigMap, "/")
	if !ok {
		namespace = ""
		name = c.Node.ConfigMap
	}
	return kube.ConfigMap{Namespace: namespace, Name: name, Key: c.Node.ConfigMapKey}, name != ""
}

// Template returns the config.ini template's path ("" if there is none) and the key that configures it. For a
// ConfigMap, the path is the manager's copy, which may not exist yet.
func (c *Config) Template() (file, key string) {
	if c.Node.ConfigMap == "" {
		return c.Node.ConfigTemplate, "node.config_template"
	}
	return filepath.Join(c.Manager.Home, "configmap", strings.ReplaceAll(c.Node.ConfigMap, "/", "+")+"+"+c.Node.ConfigMapKey), "node.config_map"
}

func (c *Config) checkConfigMap(found *problems) {
	const key = "node.config_map"
	n := c.Node
	if n.ConfigMap == "" {
		if c.set["node.config_map_key"] {
			found.add(c, key, "set it to the ConfigMap's name, or remove node.config_map_key", "is missing")
		}
		return
	}
	if n.ConfigTemplate != "" {
		found.add(c, key, "remove one of the two; a finalizer key goes into the home's finalizer-key.ini, which works with both",
			"node.config_template is also set, but a node can have only one template")
	}
	if !mapPattern.MatchString(n.ConfigMap) {
		found.add(c, key, `write "NAME" for one in the pod's namespace, or "NAMESPACE/NAME"`, "is not a valid ConfigMap name")
	}
	if !keyPattern.MatchString(n.ConfigMapKey) {
		found.add(c, "node.config_map_key",
			"the default is config.ini; a key may contain letters, digits, dots, dashes and underscores",
			"is not a valid ConfigMap key")
	}
	if _, err := kube.Here(); err != nil {
		found.add(c, key, "this works only in a Kubernetes pod; elsewhere, use node.config_template", "%v", err)
	}
}
