package versions

import (
	"context"
	"encoding/json"
	"errors"
	"net/url"
	"path"
	"strings"

	"roundtable/internal/download"
	"roundtable/internal/redact"
	"roundtable/internal/textutil"
)

// releaseAsset is a file of a release, as described by GitHub's API and compatible ones.
type releaseAsset struct {
	Name    string `json:"name"`
	URL     string `json:"url"`                  // API endpoint for the file; also works for private repositories
	Browser string `json:"browser_download_url"` // always returns the file's bytes
	Digest  string `json:"digest"`               // "sha256:..."; missing on older servers
	Size    int64  `json:"size"`

	url *url.URL // the download URL to use
	raw bool     // url is the API endpoint
}

func (r releaseAsset) asset() Asset {
	a := Asset{Name: r.Name, Size: r.Size, How: HowRelease, url: r.url, raw: r.raw}
	if sum, err := parseSum(r.Digest); err == nil && sum != "" {
		a.SHA256 = sum
		a.By = "release"
	}
	return a
}

// release returns the matching asset of the tag's release, and a list of all its assets.
func (h *Home) release(
	ctx context.Context, c *download.Client, p location, req Request,
) (Asset, []releaseAsset, error) {
	api := *p.url
	api.Path = path.Join("/", p.url.Path, "repos", p.repo, "releases", "tags", req.Tag)
	text, err := fetchSmall(ctx, c, download.Request{URL: &api,
		Accept: "application/vnd.github+json, application/json;q=0.9, */*;q=0.8"})
	if errors.Is(err, ErrMissing) {
		return Asset{}, nil, problem(ErrMissing, "check the releases of "+p.repo+": the tag must match exactly; a private repository needs a token",
			"%s has no release %s", p.repo, req.Tag).Because(err)
	}
	if err != nil {
		return Asset{}, nil, err
	}
	var r struct {
		Assets []releaseAsset `json:"assets"`
	}
	if err := json.Unmarshal(text, &r); err != nil {
		return Asset{}, nil, problem(ErrSource, sourceHint, "%s does not respond like a release API",
			redact.URL(api.String())).Because(err)
	}
	var usable []releaseAsset
	for _, a := range r.Assets {
		link := a.Browser
		endpoint, parseErr := url.Parse(a.URL)
		if c.Token != "" && parseErr == nil && download.Origin(endpoint) == download.Origin(p.url) {
			link = a.URL
			a.raw = true
		}
		if a.url, err = url.Parse(link); err == nil && (a.url.Scheme == "https" || a.url.Scheme == "http") && a.Name != "" {
			usable = append(usable, a)
		}
	}
	chosen, err := selectAsset(usable, expandPlaceholders(req.Asset, req.Tag, h.cfg.OS, h.cfg.Arch))
	if err != nil {
		return Asset{}, nil, err
	}
	return chosen.asset(), usable, nil
}

// metadataSuffixes identify files that describe an asset.
var metadataSuffixes = []string{".sha256", ".sha256sum", ".sha512", ".md5", ".asc", ".sig", ".minisig", ".pem", ".txt",
	".json"}

// selectAsset returns the asset whose name matches the pattern; without a pattern, the only asset that is not a
// metadata file.
func selectAsset(assets []releaseAsset, pattern string) (releaseAsset, error) {
	var names, matches []string
	var chosen releaseAsset
	if err := CheckAsset(pattern); err != nil {
		return chosen, err
	}
	for _, a := range assets {
		names = append(names, a.Name)
		ok := pattern == a.Name
		if !ok {
			isMetadata := strings.HasPrefix(strings.ToUpper(a.Name), "SHA256SUM")
			for _, e := range metadataSuffixes {
				isMetadata = isMetadata || strings.HasSuffix(a.Name, e)
			}
			var err error
			if ok, err = path.Match(pattern, a.Name); err != nil {
				return chosen, CheckAsset(pattern)
			}
			ok = !isMetadata && (ok || pattern == "")
		}
		if ok {
			matches = append(matches, a.Name)
			chosen = a
		}
	}
	list := textutil.ShortList(names, 20)
	switch {
	case len(assets) == 0:
		return chosen, problem(ErrMissing, "check the release: its files may still be uploading", "the release has no assets")
	case len(matches) == 0:
		return chosen, problem(ErrMissing, "select one with a pattern; it has: "+list, "no asset of the release matches %q", pattern)
	case len(matches) > 1:
		return chosen, problem(ErrSource, "select one of them with a narrower pattern",
			"%d assets of the release match: %s", len(matches), textutil.ShortList(matches, 20))
	}
	return chosen, nil
}
