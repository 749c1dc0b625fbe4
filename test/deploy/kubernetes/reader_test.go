package kubernetes

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	psapi "k8s.io/pod-security-admission/api"
	"k8s.io/pod-security-admission/policy"

	"roundtable/config"
	"roundtable/test/kit"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// roundtable runs the program in a folder, and returns its stdout.
func roundtable(t *testing.T, dir string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.Command(cluster.program, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%q: %v\n%s", args, err, &stderr)
	}
	return string(out)
}

func expectRestricted(t *testing.T, pod corev1.PodTemplateSpec) {
	t.Helper()
	e, err := policy.NewEvaluator(policy.DefaultChecks(), nil)
	must(t, err)
	level := psapi.LevelVersion{Level: psapi.LevelRestricted, Version: psapi.LatestVersion()}
	for _, r := range e.EvaluatePod(level, &pod.ObjectMeta, &pod.Spec) {
		if !r.Allowed {
			t.Errorf("%s: %s", r.ForbiddenReason, r.ForbiddenDetail)
		}
	}
}

func volume(t *testing.T, pod corev1.PodTemplateSpec, name string) corev1.Volume {
	t.Helper()
	i := slices.IndexFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == name })
	if i < 0 {
		t.Fatalf("there is no volume %s", name)
	}
	return pod.Spec.Volumes[i]
}

// TestReader follows the component's instructions, and starts a home from the files that its pod gets.
func TestReader(t *testing.T) {
	dir, b := t.TempDir(), built{}
	must(t, os.CopyFS(dir, os.DirFS(manifests)))
	var list []string
	for _, id := range append(slices.Clone(members), "reader-0") {
		list = append(list, id+"="+host(id))
	}
	roundtable(t, dir, "init", "--dir", "seed", "--at", home, "--members", strings.Join(list, ","), "--readers", "reader-0",
		"--cluster", "prod", "--producers", "mybp", "--demo-chain", "--nodeos", "/usr/bin/simnodeos", "--token-dir", "tokens")
	must(t, os.Rename(filepath.Join(dir, "seed", "reader-0"), filepath.Join(dir, "reader", "seed")))
	top := filepath.Join(dir, "kustomization.yaml")
	kit.WriteFile(t, top, kit.ReadFile(t, top)+"components: [reader]\n")
	must(t, b.customize(dir))

	set := objectOf[*appsv1.StatefulSet](t, b, "StatefulSet/reader")
	pod := set.Spec.Template
	expectRestricted(t, pod)
	for name, want := range map[string][2]bool{set.Spec.ServiceName: {true, true}, "firehose": {true, false}} {
		selector := labels.SelectorFromSet(objectOf[*corev1.Service](t, b, "Service/"+name).Spec.Selector)
		producers := statefulSet(t).Spec.Template.Labels
		if got := [2]bool{selector.Matches(labels.Set(pod.Labels)), selector.Matches(labels.Set(producers))}; got != want {
			t.Errorf("whether the service %s selects the reader and the producers: %v", name, got)
		}
	}

	seed, there, mounted := t.TempDir(), filepath.Join(t.TempDir(), "home"), volume(t, pod, "seed").Secret
	for _, item := range mounted.Items {
		path := filepath.Join(seed, item.Path)
		must(t, os.MkdirAll(filepath.Dir(path), 0o755))
		must(t, os.WriteFile(path, objectOf[*corev1.Secret](t, b, "Secret/"+mounted.SecretName).Data[item.Key], 0o440))
	}
	roundtable(t, dir, "init", "--home", there, "--from", filepath.Join(seed, "home"))
	sameHome(t, filepath.Join(dir, "reader", "seed"), there)
	settings := objectOf[*corev1.ConfigMap](t, b, "ConfigMap/"+volume(t, pod, "config").ConfigMap.Name)
	kit.WriteFile(t, filepath.Join(there, "config.toml"), settings.Data["config.toml"])
	c, err := config.Load(filepath.Join(there, "config.toml"), nil, nil)
	for _, p := range config.Problems(err) {
		if p.Key != "node.path" { // part of the image
			t.Errorf("%v", p)
		}
	}
	if c == nil || c.ReaderAddr() != host("reader-0")+":10015" || c.Reader.Console {
		t.Errorf("the configuration is %+v", c)
	}
}

// TestBackfillJob runs a pod's command, with a store that has its range already.
func TestBackfillJob(t *testing.T) {
	dir, b := t.TempDir(), built{}
	must(t, os.CopyFS(dir, os.DirFS(manifests+"/backfill")))
	plan := roundtable(t, dir, "reader", "plan", "--genesis=https://example.com/a", "50=https://example.com/b", "--stop-block=199")
	kit.WriteFile(t, filepath.Join(dir, "ranges.jsonl"), plan)
	kit.WriteFile(t, filepath.Join(dir, "store.env"), "AWS_ACCESS_KEY_ID=id\n")
	must(t, b.customize(dir))

	job := objectOf[*batchv1.Job](t, b, "Job/backfill").Spec
	pod, c := job.Template, job.Template.Spec.Containers[0]
	expectRestricted(t, pod)
	if *job.CompletionMode != batchv1.IndexedCompletion || int(*job.Completions) != strings.Count(plan, "\n") ||
		!strings.Contains(c.Env[0].ValueFrom.FieldRef.FieldPath, batchv1.JobCompletionIndexAnnotation) {
		t.Errorf("the job does not give each range to a pod: %+v", job)
	}
	if want := fmt.Sprint("--ranges=", *job.Completions); !slices.Contains(c.Args, want) || job.TTLSecondsAfterFinished == nil {
		t.Errorf("got the arguments %q and the TTL %v, want %s and a TTL", c.Args, job.TTLSecondsAfterFinished, want)
	}
	objectOf[*corev1.Secret](t, b, "Secret/"+c.EnvFrom[0].SecretRef.Name)

	root := t.TempDir()
	must(t, os.Mkdir(filepath.Join(root, "plan"), 0o755))
	recording, err := filepath.Abs("../../../node/reader/internal/readertest/testdata/history.dmlog.gz")
	must(t, err)
	roundtable(t, root, "reader", recording, "--out=store")
	for name, text := range objectOf[*corev1.ConfigMap](t, b, "ConfigMap/"+volume(t, pod, "plan").ConfigMap.Name).Data {
		kit.WriteFile(t, filepath.Join(root, "plan", name), text)
	}
	var args []string
	for _, arg := range c.Args {
		if strings.HasPrefix(arg, "--out=") {
			arg = "--out=store"
		}
		args = append(args, strings.NewReplacer("$("+c.Env[0].Name+")", "0", "/plan", "plan", "/work", "work").Replace(arg))
	}
	roundtable(t, root, args...)
}
