package versions

import "path"

// CheckSource rejects a download source that is invalid regardless of the version tag.
func CheckSource(source string) error {
	h := Home{cfg: Config{Release: "https://api.github.com"}}
	_, err := h.locate(source, "v1.0.0")
	return err
}

// CheckAsset refuses an invalid pattern for asset names.
func CheckAsset(pattern string) error {
	if _, err := path.Match(pattern, ""); err != nil {
		return problem(ErrSource, "a pattern looks like antelope-spring_*_{arch}.deb", "%q is not a valid asset name pattern", pattern)
	}
	return nil
}
