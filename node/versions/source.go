package versions

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"roundtable/internal/download"
	"roundtable/internal/netfault"
	"roundtable/internal/redact"
	"roundtable/internal/textfile"
)

// Origins of a version.
const (
	HowFolder  = "folder"  // an existing folder
	HowFile    = "file"    // file://
	HowURL     = "url"     // http:// or https://
	HowRelease = "release" // an asset of a release
)

// Asset is the file that contains a version.
type Asset struct {
	Name   string // file name
	Source string // its location for display, without passwords and queries
	SHA256 string // 64 hex digits
	By     string // source of the checksum: "request", "release", or the name of a checksum file
	Size   int64  // bytes; 0 if unknown before the download
	How    string

	url *url.URL // scheme file, http or https
	raw bool     // url is an API endpoint that needs Accept: application/octet-stream
}

// location is a parsed source with its placeholders expanded.
type location struct {
	how  string
	url  *url.URL // the asset, or the API's base URL for a release
	repo string   // "OWNER/REPO" of a release
}

const sourceHint = "a source is file:///FOLDER/nodeos-{version}.tar.gz, https://HOST/{tag}/nodeos-{arch}.deb, github.com/OWNER/REPO or https://HOST/api/v3/repos/OWNER/REPO; {tag}, {version}, {os} and {arch} are filled in"

var archiveExtensions = []string{".deb", ".zip", ".tar", ".tgz", ".gz", ".zst", ".xz"}

// namesFile reports whether a source that ends with repos/FOLDER/NAME is a file on a mirror, and not a repository of a
// release API. A repository is no archive, and has the same address for every version.
func namesFile(source, folder, name, tag string) bool {
	_, ending, _ := strings.CutLast(source, "/repos/")
	hasVersion := strings.Contains(ending, "{tag}") || strings.Contains(ending, "{version}") || folder == tag
	return hasVersion || slices.Contains(archiveExtensions, path.Ext(name))
}

func (h *Home) locate(source, tag string) (location, error) {
	filled := expandPlaceholders(source, tag, h.cfg.OS, h.cfg.Arch)
	bad := func(why string) (location, error) {
		return location{}, problem(ErrSource, sourceHint, "the source %s", why)
	}
	if strings.ContainsAny(filled, "{}") {
		return bad("has an unknown placeholder")
	}
	if !strings.Contains(filled, "://") {
		if !strings.HasPrefix(filled, "github.com/") {
			return bad("is of an unknown kind")
		}
		filled = "https://" + filled
	}
	u, err := url.Parse(filled)
	if err != nil {
		return bad("is not a URL") // omit err, since it may contain a password
	}
	parts := strings.Split(strings.Trim(strings.TrimSuffix(u.Path, ".git"), "/"), "/")
	n := len(parts)
	switch u.Scheme {
	case "file":
		if (u.Host != "" && u.Host != "localhost") || !filepath.IsAbs(u.Path) || strings.HasSuffix(u.Path, "/") {
			return bad("is not the absolute path of a file")
		}
		return location{how: HowFile, url: &url.URL{Scheme: "file", Path: filepath.Clean(u.Path)}}, nil
	case "http", "https":
		onGitHub := strings.TrimPrefix(strings.ToLower(u.Hostname()), "www.") == "github.com"
		namesRepository := n == 2 || (n == 3 && parts[2] == "releases")
		switch {
		case u.Host == "":
			return bad("has no host")
		case onGitHub && namesRepository && parts[0] != "":
			base, err := url.Parse(h.cfg.Release)
			if err != nil {
				return bad("has no API")
			}
			return location{how: HowRelease, url: base, repo: parts[0] + "/" + parts[1]}, nil
		case n >= 3 && parts[n-3] == "repos" && !namesFile(source, parts[n-2], parts[n-1], tag):
			base := *u
			base.Path = "/" + strings.Join(parts[:n-3], "/")
			base.RawPath = ""
			base.RawQuery = ""
			base.Fragment = ""
			return location{how: HowRelease, url: &base, repo: parts[n-2] + "/" + parts[n-1]}, nil
		case u.Path == "" || strings.HasSuffix(u.Path, "/"):
			return bad("has no file name")
		}
		return location{how: HowURL, url: u}, nil
	}
	return bad("is of an unknown kind")
}

// resolve finds a request's asset and its expected checksum.
func (h *Home) resolve(ctx context.Context, c *download.Client, req Request) (Asset, error) {
	p, err := h.locate(req.Source, req.Tag)
	if err != nil {
		return Asset{}, err
	}
	var a Asset
	var siblings []releaseAsset // files next to the asset, if known
	if p.how == HowRelease {
		if a, siblings, err = h.release(ctx, c, p, req); err != nil {
			return a, err
		}
	} else {
		a = Asset{Name: path.Base(p.url.Path), How: p.how, url: p.url}
		if err := checkLocalAsset(a); err != nil {
			return a, err
		}
	}
	a.Source = download.Shown(a.url.String())
	want, err := parseSum(req.SHA256)
	if err != nil {
		return a, err
	}
	if req.Checksums != "" || (want == "" && a.SHA256 == "") {
		sum, file, err := h.publishedChecksum(ctx, c, a, siblings, req)
		unlisted := errors.Is(err, ErrNoChecksum) || errors.Is(err, ErrMissing)
		if err == nil {
			err = a.expect(sum, file)
		} else if unlisted && want != "" {
			err = nil // the request's checksum takes its place
		}
		if err != nil {
			return a, err
		}
	}
	if want != "" {
		err = a.expect(want, "request")
	}
	return a, err
}

// expect sets the asset's checksum, unless another source has given a different one.
func (a *Asset) expect(sum, by string) error {
	if a.SHA256 != "" && a.SHA256 != sum {
		return problem(ErrChecksum, "one of the two belongs to another file: check the release",
			"%s has SHA-256 %s according to %s, but %s according to %s",
			a.Source, a.SHA256, describeSumSource(a.By), sum, describeSumSource(by))
	}
	a.SHA256 = sum
	a.By = by
	return nil
}

func describeSumSource(by string) string {
	if by == "request" || by == "release" {
		return "the " + by
	}
	return by
}

func checkLocalAsset(a Asset) error {
	if a.How != HowFile {
		return nil // checked by the download
	}
	info, err := os.Stat(a.url.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return problem(ErrMissing, "put the file there, on every member", "there is no %s", a.url.Path)
	case err != nil:
		return problem(ErrSource, "the user that runs roundtable must be able to read it", "%s", a.url.Path).Because(err)
	case !info.Mode().IsRegular():
		return problem(ErrSource, sourceHint, "%s is not a file", a.url.Path)
	}
	return nil
}

// publishedChecksum finds the asset's checksum in a file next to it, or in the file named by the request.
func (h *Home) publishedChecksum(
	ctx context.Context, c *download.Client, a Asset, siblings []releaseAsset, req Request,
) (sum, by string, err error) {
	var tried []string
	for _, from := range h.checksumFiles(a, siblings, req) {
		tried = append(tried, path.Base(redact.URL(from.url.String())))
		text, err := fetchSmall(ctx, c, from.request())
		if errors.Is(err, ErrMissing) && req.Checksums == "" {
			continue
		}
		guessed := req.Checksums == "" && a.How == HowURL
		if answer, ok := errors.AsType[*netfault.Answer](err); ok && guessed && !answer.Kind.Passes() {
			// S3 answers 403 for a missing file, unless listing is allowed.
			tried[len(tried)-1] += fmt.Sprintf(" (%d)", answer.Status)
			continue
		}
		if err != nil {
			return "", "", err
		}
		if text, err = textfile.DecodeTidy(text); err != nil {
			return "", "", problem(ErrSource, "a checksum file is text, as sha256sum writes it",
				"cannot read %s", tried[len(tried)-1]).Because(err)
		}
		if sum := findSum(string(text), a.Name); sum != "" {
			return sum, path.Base(from.Name), nil
		}
	}
	if a.How != HowFile { // checkLocalAsset has checked local files
		if err := c.There(ctx, a.request()); err != nil {
			// reports a mistyped tag as a missing asset, not as a missing checksum
			return "", "", err
		}
	}
	hint := "specify the asset's SHA-256 (sha256sum FILE), or a file that contains it"
	if len(tried) == 0 {
		return "", "", problem(ErrNoChecksum, hint, "no checksum file was found next to %s", a.Source)
	}
	return "", "", problem(ErrNoChecksum, hint, "no SHA-256 of %s in %s", a.Source, strings.Join(tried, ", "))
}

// sumNames are the names of files that may contain an asset's checksum; %s is the asset's name.
var sumNames = []string{"%s.sha256", "%s.sha256sum", "SHA256SUMS", "SHA256SUMS.txt", "sha256sums.txt", "sha256sum.txt", "checksums.txt"}

// checksumFiles lists the checksum files to try, in order.
func (h *Home) checksumFiles(a Asset, siblings []releaseAsset, req Request) []Asset {
	var names []string
	if req.Checksums != "" {
		name := expandPlaceholders(strings.ReplaceAll(req.Checksums, "{asset}", a.Name), req.Tag, h.cfg.OS, h.cfg.Arch)
		if u, err := url.Parse(name); err == nil && u.IsAbs() {
			return []Asset{{Name: path.Base(u.Path), How: HowURL, url: u}}
		}
		names = []string{name}
	} else {
		for _, n := range sumNames {
			names = append(names, strings.ReplaceAll(n, "%s", a.Name))
		}
	}
	var list []Asset
	if a.How == HowRelease {
		for _, n := range names {
			i := slices.IndexFunc(siblings, func(r releaseAsset) bool {
				ok, _ := path.Match(n, r.Name)
				return ok || strings.EqualFold(n, r.Name)
			})
			if i >= 0 {
				list = append(list, siblings[i].asset())
			}
		}
		return list
	}
	for _, n := range names {
		list = append(list, Asset{Name: n, How: a.How, url: siblingURL(a.url, n)})
	}
	return list
}

// escapedFolder matches an escaped path up to its last slash, which may itself be escaped.
var escapedFolder = regexp.MustCompile(`(?i)^.*(/|%2F)`)

// siblingURL returns the URL of another file in the same folder. A server may tell %2F from a slash, as GitLab does, so
// the folder keeps its spelling.
func siblingURL(file *url.URL, name string) *url.URL {
	u := *file
	escapedName := (&url.URL{Path: name}).EscapedPath()
	u.RawPath = path.Clean(escapedFolder.FindString(file.EscapedPath()) + escapedName)
	u.Path, _ = url.PathUnescape(u.RawPath) // both parts are escaped correctly
	return &u
}
