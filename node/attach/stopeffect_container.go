package attach

import (
	"context"
	"errors"
	"slices"
	"strings"

	"roundtable/node/attach/running"
)

// addContainer adds a container, if the engine knows it.
func (e *stopEffect) addContainer(ctx context.Context, engine, ref string) error {
	c, err := e.system.inspectContainer(ctx, engine, ref)
	if errors.Is(err, errNoContainer) {
		return nil
	}
	if err != nil {
		return err
	}
	e.endContainer(c)
	return nil
}

func (e *stopEffect) endContainer(c *container) {
	e.containers = append(e.containers, c)
	e.end(func(task running.Task) bool { return strings.Contains(task.ControlGroup, c.ID) })
}

// addContainersLike adds the containers that are related to the old node's, if it has one.
func (e *stopEffect) addContainersLike(ctx context.Context, isRelated func(own, other *container) bool) error {
	if e.node.Container == "" || len(e.containers) == 0 {
		return nil
	}
	all, err := e.system.listContainers(ctx, e.node.Engine)
	for _, other := range all {
		if isRelated(e.containers[0], other) {
			e.endContainer(other)
		}
	}
	return err
}

// addComposeServices adds services of the old node's Compose project; all of them if none is named.
func (e *stopEffect) addComposeServices(ctx context.Context, services []string) error {
	const projectLabel, serviceLabel = "com.docker.compose.project", "com.docker.compose.service"
	return e.addContainersLike(ctx, func(own, other *container) bool {
		project := own.Config.Labels[projectLabel]
		isNamed := len(services) == 0 || slices.Contains(services, other.Config.Labels[serviceLabel])
		return project != "" && other.Config.Labels[projectLabel] == project && isNamed
	})
}

func (e *stopEffect) addPod(ctx context.Context) error {
	return e.addContainersLike(ctx, func(own, other *container) bool { return own.Pod != "" && other.Pod == own.Pod })
}

// findDependentContainers finds the containers that use a namespace of a stopped one. They lose their network or their
// processes, and do not get them back when that container starts again.
func (e *stopEffect) findDependentContainers(ctx context.Context) error {
	if e.node.Container == "" {
		return nil
	}
	all, err := e.system.listContainers(ctx, e.node.Engine)
	for _, other := range all {
		isStopped := slices.ContainsFunc(e.containers, func(c *container) bool { return c.ID == other.ID })
		if !isStopped && other.isActive() && slices.ContainsFunc(e.containers, other.usesNamespaceOf) {
			e.dependentContainers = append(e.dependentContainers, other.name())
		}
	}
	return err
}

func (c *container) usesNamespaceOf(other *container) bool {
	modes := []string{c.HostConfig.NetworkMode, c.HostConfig.PidMode, c.HostConfig.IpcMode}
	return slices.ContainsFunc(modes, func(mode string) bool {
		ref, isShared := strings.CutPrefix(mode, "container:")
		isID := len(ref) >= shortIDLength && strings.HasPrefix(other.ID, ref)
		return isShared && (isID || ref == other.name())
	})
}
