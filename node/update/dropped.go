package update

import (
	"slices"
	"sync"

	"roundtable/chain/nodeargs"
	"roundtable/internal/memo"
	"roundtable/node"
)

// Dropped returns the values of repeatable options, such as actor-blacklist, that the node would lose because the
// overlay replaces all values of an option. It never blocks.
func (u *Updater) Dropped(overlay string) []string {
	l := u.layers.Load()
	if l == nil {
		return nil
	}
	return l.dropped(overlay)
}

// TemplateLists returns the lines of the template on disk that an overlay with the same option would replace, with only
// harmless values. It returns nil until the template has been read, and never blocks.
func (u *Updater) TemplateLists() []string {
	if lists := u.templateLists.Load(); lists != nil {
		return (*lists)()
	}
	return nil
}

// noteTemplate records the template on disk for TemplateLists.
func (u *Updater) noteTemplate(template string) {
	u.templateLists.Store(new(sync.OnceValue(func() []string { return replaceableLists(template) })))
}

func replaceableLists(template string) []string {
	settings, err := nodeargs.ParseINI(template)
	if err != nil {
		return nil
	}
	lines := []string{}
	for _, s := range settings {
		if nodeargs.IsReplaceableList(s.Key) {
			lines = append(lines, s.PublicLine())
		}
	}
	return lines
}

// ownLayers are the running node's config.ini layers below and above the cluster's overlay.
type ownLayers struct {
	dropped func(overlay string) []string // see Dropped
}

func newOwnLayers(template, version string) *ownLayers {
	return &ownLayers{memo.Func(func(overlay string) []string { return droppedLines(template, overlay, version) })}
}

// droppedLines returns the list entries that are lost when layers are merged. Invalid layers are reported elsewhere.
func droppedLines(texts ...string) (lines []string) {
	var layers []node.Layer
	for _, text := range texts {
		layers = append(layers, node.Layer{Text: text})
	}
	merged, err := node.Lay(layers...)
	if err != nil {
		return nil
	}
	for _, text := range texts {
		lines = append(lines, nodeargs.MissingEntries(text, merged)...)
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}
