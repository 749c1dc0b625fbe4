package attach

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"roundtable/chain/nodefiles"
	"roundtable/internal/fsutil"
	"roundtable/node/attach/running"
)

// container holds the fields of `docker inspect` that attach needs.
type container struct {
	ID     string
	Name   string
	Path   string // of its first program
	Args   []string
	Image  string // its ID
	State  struct{ Status string }
	Config struct {
		Image  string
		Env    []string
		Labels map[string]string
	}
	Pod        string // Podman's
	Mounts     []mount
	HostConfig struct {
		AutoRemove                    bool
		NetworkMode, PidMode, IpcMode string // container:ID if it uses the namespace of another container
		RestartPolicy                 struct {
			Name              string
			MaximumRetryCount int
		}
	}
	NetworkSettings struct {
		Networks map[string]network
		Ports    map[string][]struct{ HostIP, HostPort string }
	}
}

type mount struct {
	Type        string // bind or volume
	Name        string // of a volume
	Source      string // on the host
	Destination string

	device string // the host's folder, for a volume that only stands for it
}

type network struct {
	NetworkID   string
	IPAddress   string
	IPPrefixLen int
	Gateway     string
	Aliases     []string
}

func isEngine(program string) bool { return program == "docker" || program == "podman" }

func (c *container) name() string { return strings.TrimPrefix(c.Name, "/") }

// isActive reports whether the container has processes, or the engine is about to start them again.
func (c *container) isActive() bool {
	return slices.Contains([]string{"running", "restarting", "paused", "stopping"}, c.State.Status)
}

// restartPolicy returns the policy as the option --restart takes it.
func (c *container) restartPolicy() string {
	policy := c.HostConfig.RestartPolicy
	if policy.MaximumRetryCount > 0 {
		return fmt.Sprintf("%s:%d", policy.Name, policy.MaximumRetryCount)
	}
	return cmp.Or(policy.Name, "no")
}

// mountOf returns the innermost mount that gives the container a path of the host, or nil. A mount of the whole host
// does not count.
func (c *container) mountOf(path string) (found *mount) {
	longest := len("/")
	for i, m := range c.Mounts {
		source := nodefiles.Resolve(cmp.Or(m.device, m.Source))
		if m.Source != "" && len(source) > longest && fsutil.InsideByName(source, nodefiles.Resolve(path)) {
			found = &c.Mounts[i]
			longest = len(source)
		}
	}
	return found
}

// unmounted returns the old node's data directory or config.ini if the container lacks it, and otherwise "".
func (c *container) unmounted(r *Record) string {
	for _, path := range []string{r.Data, r.Config} {
		if path != "" && c.mountOf(path) == nil {
			return path
		}
	}
	return ""
}

func (c *container) mentionsNodeos() bool {
	return strings.Contains(strings.Join(c.Args, " ")+c.Path+c.Name+c.Config.Image, "nodeos")
}

var (
	errNoContainer = errors.New("no such container")
	// notFound matches the engines' error for a container or network that does not exist, but none of their warnings.
	notFound = regexp.MustCompile(`(?im)^error\b.*(no such (container|object|network)|network (\S+ )?not found)`)
)

// inspect returns the container of a running node. Each user has an engine of its own for rootless containers, which
// root's does not know.
func (s *System) inspect(ctx context.Context, n *running.Node) (*container, error) {
	c, err := s.inspectContainer(ctx, n.Engine, n.Container)
	isOtherUsers := n.RootlessUID != 0 && n.RootlessUID != os.Geteuid()
	switch {
	case err != nil && isOtherUsers:
		user := userName(n.RootlessUID)
		return nil, &Problem{
			fmt.Sprintf("nodeos runs in a rootless container of user %s, which only that user's %s knows", user, n.Engine),
			fmt.Sprintf("log in as %s and run attach there, with --home, --manager-start and --manager-stop", user),
		}
	case errors.Is(err, errNoContainer):
		return nil, &Problem{
			fmt.Sprintf("nodeos runs in the container %.12s, which belongs to another engine than this user's %s",
				n.Container, n.Engine),
			"run attach with the user and the environment that started it, such as DOCKER_HOST",
		}
	}
	return c, err
}

// inspectContainer looks a container up by its ID or name. It returns errNoContainer if the engine knows none.
func (s *System) inspectContainer(ctx context.Context, engine, ref string) (*container, error) {
	out, err := s.Run(ctx, engine, "inspect", "--type", "container", ref)
	if err != nil && notFound.MatchString(err.Error()) {
		return nil, fmt.Errorf("attach: %s inspect %s: %w", engine, ref, errNoContainer)
	}
	if err != nil {
		return nil, fmt.Errorf("attach: %s inspect: %w", engine, err)
	}
	var all []container
	if err := json.Unmarshal([]byte(out), &all); err != nil || len(all) != 1 {
		return nil, fmt.Errorf("attach: cannot parse the output of %s inspect", engine)
	}
	c := &all[0]
	c.ID = cmp.Or(c.ID, ref)
	for i, m := range c.Mounts {
		if m.Type == "volume" {
			c.Mounts[i].device = s.volumeDevice(ctx, engine, m.Name)
		}
	}
	return c, nil
}

// volumeDevice returns the folder of the host that a volume stands for. It returns "" for an ordinary volume, and if
// the engine does not tell.
func (s *System) volumeDevice(ctx context.Context, engine, volume string) string {
	var options struct{ O, Device string }
	out, err := s.Run(ctx, engine, "volume", "inspect", "--format", "{{json .Options}}", volume)
	if err != nil || json.Unmarshal([]byte(out), &options) != nil || !strings.Contains(options.O, "bind") {
		return ""
	}
	return options.Device
}

// findContainer returns the old node's container: the recorded one, or else the one that has replaced it. Compose
// recreates a container under the same name, with a new ID. A *Problem means that there is none.
func (s *System) findContainer(ctx context.Context, r *Record) (*container, error) {
	o := r.Owner
	c, err := s.inspectContainer(ctx, o.Engine, o.Container)
	if !errors.Is(err, errNoContainer) {
		return c, err
	}
	recreate := fmt.Sprintf("create it again with the same name and mounts, but do not start it: %s compose create, "+
		"or %[1]s create", o.Engine)
	if o.Name == "" {
		return s.findContainerByData(ctx, r, recreate)
	}
	c, err = s.inspectContainer(ctx, o.Engine, o.Name)
	if errors.Is(err, errNoContainer) {
		return nil, &Problem{"the " + o.String() + " no longer exists", recreate}
	}
	if err != nil {
		return nil, err
	}
	if path := c.unmounted(r); path != "" {
		return nil, &Problem{fmt.Sprintf("the %s was replaced by one that does not mount %s", o, path), recreate}
	}
	return c, nil
}

// findContainerByData finds the container for a record without a name: the only nodeos that mounts the node's files.
func (s *System) findContainerByData(ctx context.Context, r *Record, recreate string) (*container, error) {
	o := r.Owner
	all, err := s.listContainers(ctx, o.Engine)
	if err != nil {
		return nil, err
	}
	var found []*container
	for _, c := range all {
		if c.unmounted(r) == "" && c.mentionsNodeos() {
			found = append(found, c)
		}
	}
	switch len(found) {
	case 0:
		return nil, &Problem{"the " + o.String() + " no longer exists", recreate}
	case 1:
		return found[0], nil
	}
	return nil, &Problem{
		fmt.Sprintf("the %s no longer exists, and both %s and %s mount its data", o, found[0].name(), found[1].name()),
		"remove the container that is not the node",
	}
}

// listContainers returns all containers of an engine.
func (s *System) listContainers(ctx context.Context, engine string) (all []*container, err error) {
	ids, err := s.Run(ctx, engine, "ps", "--all", "--quiet", "--no-trunc")
	if err != nil {
		return nil, err
	}
	for id := range strings.FieldsSeq(ids) {
		c, err := s.inspectContainer(ctx, engine, id)
		if errors.Is(err, errNoContainer) { // removed since the listing
			continue
		}
		if err != nil {
			return nil, err
		}
		all = append(all, c)
	}
	return all, nil
}

// currentOwner returns the record's owner with the container that stands for it now. After an error, it returns the
// owner as recorded.
func (s *System) currentOwner(ctx context.Context, r *Record) (Owner, error) {
	c, err := s.findContainer(ctx, r)
	if err != nil {
		return r.Owner, err
	}
	return r.Owner.of(c), nil
}

// of returns the owner with the identity and the restart policy of a container.
func (o Owner) of(c *container) Owner {
	o.Container = c.ID
	o.Name = c.name()
	if policy := c.restartPolicy(); policy != "no" { // "no" is what attach sets
		o.Restart = policy
	}
	return o
}

// checkContainerStarts checks that the engine could start the old node's container.
func (s *System) checkContainerStarts(ctx context.Context, r *Record) error {
	c, err := s.findContainer(ctx, r)
	if err != nil {
		return err
	}
	engine := r.Owner.Engine
	what := "the " + engine + " container " + c.name()
	recreate := "create the container again, but do not start it: " + engine + " compose create --force-recreate"
	switch status := c.State.Status; status {
	case "paused":
		return &Problem{what + " is paused", "run: " + engine + " unpause " + c.name()}
	case "dead", "removing":
		return &Problem{what + " is being removed", recreate}
	}
	if c.HostConfig.AutoRemove {
		return &Problem{what + " is removed when it stops (--rm)", "specify a start command that creates it again"}
	}
	for _, m := range c.Mounts {
		if m.Type != "bind" {
			continue
		}
		if err := checkExists(m.Source, "put it back: "+what+" mounts it"); err != nil {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.NetworkSettings.Networks)) {
		ref := c.networkRef(name)
		if ref == "" {
			continue
		}
		_, err := s.Run(ctx, engine, "network", "inspect", ref)
		if err != nil && notFound.MatchString(err.Error()) {
			return &Problem{fmt.Sprintf("the network %s of %s was removed", name, what), recreate}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// networkRef returns the ID or name by which the engine will look a network up, or "" if it needs no check. A network
// that was created again has a new ID, which a container that has run does not know.
func (c *container) networkRef(name string) string {
	if slices.Contains([]string{"bridge", "host", "none", "podman", "pasta", "slirp4netns"}, name) { // built in
		return ""
	}
	id := c.NetworkSettings.Networks[name].NetworkID
	if id == "" && c.State.Status == "created" {
		return name
	}
	return id
}
