package kubernetes

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"roundtable/test/kit"
)

// dockerPod runs a pod of the manifests in Docker, with the owners, modes, mounts and probes that a kubelet would use.
type dockerPod struct {
	*site
	name string
	spec corev1.PodSpec
	ip   string
}

func docker(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.Command("docker", args...).CombinedOutput()
	if err != nil {
		t.Fatalf("docker %q: %v\n%s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (p *dockerPod) containerName() string { return p.network + "-" + p.name }

// start runs the init containers to their end, and starts the main one.
func (p *dockerPod) start() {
	p.t.Helper()
	for _, c := range p.spec.InitContainers {
		p.runToEnd(c)
	}
	run := []string{"run", "--detach", "--name", p.containerName(), "--network-alias", host(p.name)}
	docker(p.t, append(run, p.runArgs(p.spec.Containers[0])...)...)
	p.ip = docker(p.t, "inspect", "--format", "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}", p.containerName())
}

func (p *dockerPod) runToEnd(c corev1.Container) string {
	p.t.Helper()
	return docker(p.t, append([]string{"run", "--rm"}, p.runArgs(c)...)...)
}

func (p *dockerPod) remove() {
	p.t.Helper()
	docker(p.t, "stop", "-t", fmt.Sprint(patience.Seconds()), p.containerName())
	docker(p.t, "rm", p.containerName())
}

// runArgs translates a container into arguments of docker run.
func (p *dockerPod) runArgs(c corev1.Container) []string {
	user := p.spec.SecurityContext
	args := append(slices.Clone(p.dockerFlags), "--hostname", p.name,
		fmt.Sprintf("--user=%d:%d", *user.RunAsUser, *user.RunAsGroup), fmt.Sprint("--group-add=", *user.FSGroup),
		fmt.Sprint("--read-only=", *c.SecurityContext.ReadOnlyRootFilesystem),
		fmt.Sprint("--security-opt=no-new-privileges:", !*c.SecurityContext.AllowPrivilegeEscalation))
	for _, capability := range c.SecurityContext.Capabilities.Drop {
		args = append(args, "--cap-drop", string(capability))
	}
	var variables []string
	for _, e := range c.Env {
		if e.ValueFrom != nil && e.ValueFrom.FieldRef.FieldPath == "metadata.name" {
			e.Value = p.name
		}
		args, variables = append(args, "--env", e.Name+"="+e.Value), append(variables, "$("+e.Name+")", e.Value)
	}
	for _, m := range c.VolumeMounts {
		below := cmp.Or(m.SubPath, strings.NewReplacer(variables...).Replace(m.SubPathExpr))
		source := filepath.Join(p.volumeDir(m.Name), below)
		args = append(args, fmt.Sprintf("--mount=type=bind,src=%s,dst=%s,readonly=%t", source, m.MountPath, m.ReadOnly))
	}
	return slices.Concat(args, []string{p.image}, c.Args)
}

// volumeDir prepares a volume. Its top folder belongs to root and the pod's fsGroup.
func (p *dockerPod) volumeDir(name string) string {
	t, content := p.t, map[string]string{}
	var mode *int32
	switch v := volume(t, corev1.PodTemplateSpec{Spec: p.spec}, name); {
	case v.PersistentVolumeClaim != nil:
		return p.own(kit.Mkdir(t, p.claimDir(v.PersistentVolumeClaim.ClaimName)), 0o775|fs.ModeSetgid)
	case v.EmptyDir != nil:
		return p.own(t.TempDir(), 0o777|fs.ModeSetgid)
	case v.ConfigMap != nil:
		content, mode = objectOf[*corev1.ConfigMap](t, p.built, "ConfigMap/"+v.ConfigMap.Name).Data, v.ConfigMap.DefaultMode
	case v.Secret != nil:
		content, mode = p.secrets[v.Secret.SecretName], v.Secret.DefaultMode
		if content == nil && (v.Secret.Optional == nil || !*v.Secret.Optional) {
			t.Fatalf("%s waits for the Secret %s", p.name, v.Secret.SecretName)
		}
	case v.Projected.Sources[0].ServiceAccountToken != nil:
		content, mode = p.account, v.Projected.DefaultMode
	default:
		mode = v.Projected.DefaultMode
		for _, s := range v.Projected.Sources {
			for _, item := range s.Secret.Items {
				content[item.Path] = string(objectOf[*corev1.Secret](t, p.built, "Secret/"+s.Secret.Name).Data[item.Key])
			}
		}
	}
	return p.project(content, fs.FileMode(*cmp.Or(mode, new(corev1.SecretVolumeSourceDefaultMode))))
}

// project writes files as a kubelet does: behind symbolic links, and readable by the fsGroup.
func (p *dockerPod) project(content map[string]string, mode fs.FileMode) string {
	t, top := p.t, p.t.TempDir()
	data := kit.Mkdir(t, top, "..data")
	for name, text := range content {
		file := filepath.Join(data, name)
		kit.Mkdir(t, filepath.Dir(file))
		p.own(kit.WriteFile(t, file, text), mode|0o440)
		for dir := filepath.Dir(file); dir != top; dir = filepath.Dir(dir) {
			p.own(dir, 0o755|fs.ModeSetgid)
		}
	}
	entries, err := os.ReadDir(data)
	must(t, err)
	for _, e := range entries {
		must(t, os.Symlink(filepath.Join("..data", e.Name()), filepath.Join(top, e.Name())))
	}
	return p.own(top, 0o777|fs.ModeSetgid|fs.ModeSticky)
}

func (p *dockerPod) own(path string, mode fs.FileMode) string {
	must(p.t, os.Chown(path, 0, int(*p.spec.SecurityContext.FSGroup)))
	must(p.t, os.Chmod(path, mode))
	return path
}

// try is kubectl exec -i POD -- roundtable ARGS.
func (p *dockerPod) try(stdin string, args ...string) (string, error) {
	cmd := exec.Command("docker", append([]string{"exec", "-i", p.containerName(), "roundtable"}, args...)...)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: roundtable %q: %w\n%s", p.name, args, err, out)
	}
	return string(out), err
}

func (p *dockerPod) exec(args ...string) string {
	p.t.Helper()
	out, err := p.try("", args...)
	must(p.t, err)
	return out
}

// prober does not verify certificates, like a kubelet.
var prober = &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}

func (p *dockerPod) probe(probe *corev1.Probe) error {
	get, ports := probe.HTTPGet, p.spec.Containers[0].Ports
	port := ports[slices.IndexFunc(ports, func(c corev1.ContainerPort) bool { return c.Name == get.Port.StrVal })]
	client := http.Client{Transport: prober, Timeout: seconds(cmp.Or(probe.TimeoutSeconds, 1))}
	resp, err := client.Get(fmt.Sprintf("%s://%s:%d%s", get.Scheme, p.ip, port.ContainerPort, get.Path))
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if body, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s%s: %s: %s", p.name, get.Path, resp.Status, body)
	}
	return nil
}

func (p *dockerPod) ready() error { return p.probe(p.spec.Containers[0].ReadinessProbe) }

func (p *dockerPod) alive() error { return p.probe(p.spec.Containers[0].LivenessProbe) }

// staysReady counts the pod as ready now, and returns nil if it stays so for minReadySeconds. An update then goes on
// to the next pod.
func (p *dockerPod) staysReady() error {
	probe, failures := p.spec.Containers[0].ReadinessProbe, int32(0)
	for at := probe.PeriodSeconds; at <= p.set().Spec.MinReadySeconds; at += probe.PeriodSeconds {
		time.Sleep(seconds(probe.PeriodSeconds))
		if err := p.ready(); err == nil {
			failures = 0
		} else if failures++; failures == cmp.Or(probe.FailureThreshold, 3) {
			return err
		}
	}
	return nil
}

func seconds(n int32) time.Duration { return time.Duration(n) * time.Second }
