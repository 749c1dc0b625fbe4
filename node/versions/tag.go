package versions

import (
	"errors"
	"regexp"
	"strings"
)

// Genesis is the tag of every home's first version, which by default runs config.toml's node.path.
const Genesis = "genesis"

// maxTag limits the length of a tag in bytes: it is used as a folder name and within other names.
const maxTag = 64

var (
	tagRE    = regexp.MustCompile(`^[0-9A-Za-z][0-9A-Za-z._+-]*$`)
	commitRE = regexp.MustCompile(`-[0-9a-f]{8,40}$`)

	forkNameRE = regexp.MustCompile(`^(?:[A-Za-z][0-9A-Za-z]*[-_])+(v?[0-9]+\.)`)
	numbersRE  = regexp.MustCompile(`^[0-9.]*[0-9]`)
)

// CheckTag refuses tags that cannot be a folder's name: only letters, digits and . _ + - are allowed, at most 64
// characters, starting with a letter or digit.
func CheckTag(tag string) error {
	if len(tag) > maxTag || !tagRE.MatchString(tag) {
		return problem(ErrTag, "a tag looks like v1.2.2: at most 64 letters, digits and . _ + - with a letter or digit first", "%.80q is not a valid tag", tag)
	}
	return nil
}

// normalizeVersion removes the parts of a version that a comparison ignores: the leading v, a commit (v1.2.2-04bdb089),
// the marker for uncommitted changes (-dirty), and semantic versioning's build metadata (v1.2.2+tuned).
func normalizeVersion(version string) string {
	version = strings.TrimPrefix(strings.TrimSpace(version), "v")
	version, _, _ = strings.Cut(version, "+")
	return commitRE.ReplaceAllString(strings.TrimSuffix(version, "-dirty"), "")
}

// sameVersion reports whether a binary's reported version matches the tag. Forks of nodeos prefix their tags with a
// name that the binary does not report: ce-v1.3.1wax01 on WAX, teloszero-v1.2.2 on Telos.
func sameVersion(reported, tag string) bool {
	version := normalizeVersion(reported)
	return version == normalizeVersion(tag) || version == normalizeVersion(forkNameRE.ReplaceAllString(tag, "$1"))
}

// mismatchHint returns the hint for a binary whose version differs from its tag.
func mismatchHint(reported, tag string) string {
	reported = strings.TrimSpace(reported)
	if numbersRE.FindString(normalizeVersion(reported)) != numbersRE.FindString(normalizeVersion(tag)) || CheckTag(reported) != nil {
		return "the asset does not match that tag: check the source"
	}
	return "if this is the build you want, use the tag " + reported + "; you can tag your own build " + reported + "+NAME"
}

// expandPlaceholders replaces the placeholders in a source, an asset's pattern or the like: {tag}, {version} (the tag
// without v), {os}, {arch}.
func expandPlaceholders(pattern, tag, system, arch string) string {
	return strings.NewReplacer("{tag}", tag, "{version}", strings.TrimPrefix(tag, "v"), "{os}", system, "{arch}", arch).Replace(pattern)
}

// withVersionFallback retries a lookup that found nothing, with the fork's name stripped from {version}: WAX's packages
// for the tag ce-v1.3.1wax01 are named after 1.3.1wax01. A mirror may use either form.
func withVersionFallback[T any](req Request, lookup func(Request) (T, error)) (T, error) {
	result, err := lookup(req)
	notFound := errors.Is(err, ErrMissing) || errors.Is(err, ErrSource) || errors.Is(err, ErrNoChecksum)
	usesVersion := strings.Contains(req.Source+req.Asset+req.Checksums, "{version}")
	if !notFound || !usesVersion || !forkNameRE.MatchString(req.Tag) {
		return result, err
	}
	version := strings.TrimPrefix(forkNameRE.ReplaceAllString(req.Tag, "$1"), "v")
	for _, pattern := range []*string{&req.Source, &req.Asset, &req.Checksums} {
		*pattern = strings.ReplaceAll(*pattern, "{version}", version)
	}
	result, retryErr := lookup(req)
	if errors.Is(retryErr, ErrMissing) && !errors.Is(err, ErrMissing) {
		return result, err // the first error is more informative
	}
	return result, retryErr
}
