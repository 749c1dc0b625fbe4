package fsm

import "slices"

// Item is an artifact that a job has produced. Its location identifies it within the job.
type Item struct {
	Place  string `json:"place"`            // a path in the job's folder on Member, or any string, such as a URL
	Member string `json:"member,omitempty"` // "" if it is not a file on a member
	Size   uint64 `json:"size,omitempty"`
	First  uint32 `json:"first,omitempty"` // the blocks that it covers
	Last   uint32 `json:"last,omitempty"`
	// Verbatim is set if Place has text such as ***NAME*** that is not one of the placeholders of earlier releases.
	// Since version 13.
	Verbatim bool `json:"verbatim,omitempty"`

	Created int64 `json:"created,omitempty"` // Unix ms, from the entry
	Expires int64 `json:"expires,omitempty"` // 0 in a report: use the job's Keep; 0 in the state: never

	Failures int    `json:"failures,omitempty"` // failed removals
	Tried    int64  `json:"tried,omitempty"`    // Unix ms: the last failed removal
	Problem  string `json:"problem,omitempty"`
}

// Name identifies the item within its job. It includes the member, since two members may have files with the same name.
func (i Item) Name() string {
	if i.Member == "" {
		return i.Place
	}
	return i.Member + ":" + i.Place
}

// Expired reports whether the item has expired by at (Unix ms).
func (i Item) Expired(at int64) bool { return i.Expires != 0 && i.Expires <= at }

// liveKeepSince is the first entry version in which changing a job's Keep affects existing items.
const liveKeepSince = 11

// expiryAfter returns when the item expires, given a lifetime (JobSpec.Keep).
func (i Item) expiryAfter(keep int64) int64 {
	if keep == 0 {
		return 0
	}
	return i.Created + keep
}

// changeKeep applies a new Keep to the items without an explicit expiry.
func (j *Job) changeKeep(keep int64) {
	j.Items = slices.Clone(j.Items)
	for i, item := range j.Items {
		if item.Expires == 0 || item.Expires == item.expiryAfter(j.Spec.Keep) {
			j.Items[i].Expires = item.expiryAfter(keep)
		}
	}
}

// ForgetItem removes an item from the list without deleting it.
type ForgetItem struct {
	ID   string `json:"id"`
	Item string `json:"item"` // its Name
}

func (ForgetItem) Kind() string { return "job.forget" }

func (j Job) itemIndex(name string) int {
	return slices.IndexFunc(j.Items, func(i Item) bool { return i.Name() == name })
}

// addItems records new items. An item that is reported again replaces its entry, so retries create no duplicates.
func (s *State) addItems(j *Job, items []Item, e Entry) error {
	if len(items) == 0 {
		return nil
	}
	j.Items = slices.Clone(j.Items)
	for _, item := range items {
		item.Created = e.At
		item.Failures = 0
		item.Tried = 0
		item.Problem = ""
		if item.Expires == 0 {
			item.Expires = item.expiryAfter(j.Spec.Keep)
		}
		if item.Place == "" || item.Last < item.First || item.Expires < 0 || encodedSize(item) > maxItemSize {
			return ErrReport.with("an item needs a location and an ascending block range, and can have at most %d bytes",
				maxItemSize)
		}
		if i := j.itemIndex(item.Name()); i >= 0 {
			j.Items = slices.Delete(j.Items, i, i+1)
		}
		j.Items = append(j.Items, item)
	}
	count := len(j.Items)
	size := encodedSize(j.Items)
	for id, other := range s.Jobs {
		if id != j.Spec.ID && len(other.Items) > 0 {
			count, size = count+len(other.Items), size+encodedSize(other.Items)
		}
	}
	if count > MaxItems || size > MaxItemsSize {
		return ErrItemLimit.with("it would have %d items (limit %d) in %d bytes (limit %d)",
			count, MaxItems, size, MaxItemsSize)
	}
	return nil
}

// endRemoval drops a removed item, or records the failure for the next attempt. Only the newest failure keeps its
// message.
func (j *Job) endRemoval(f *Firing, outcome JobOutcome, at int64) {
	j.Swept = at
	i := j.itemIndex(f.Trigger.Subject)
	switch {
	case i < 0: // already removed by ForgetItem
	case outcome == JobDone:
		j.dropItem(i)
	default:
		j.Items = slices.Clone(j.Items)
		for other := range j.Items {
			j.Items[other].Problem = ""
		}
		item := &j.Items[i]
		item.Failures++
		item.Tried = at
		item.Problem = jobText(f.Text, maxJobText)
	}
}

func (j *Job) dropItem(i int) { j.Items = slices.Concat(j.Items[:i], j.Items[i+1:]) }

func (c ForgetItem) apply(s *State, _ Entry) error {
	j, err := s.job(c.ID)
	if err != nil {
		return err
	}
	i := j.itemIndex(c.Item)
	if i < 0 {
		return ErrJobStale.with("%q has no such item", c.ID)
	}
	j.dropItem(i)
	s.putJob(j)
	return nil
}
