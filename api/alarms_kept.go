package api

import "fmt"

// keptAlarms report data that a member has set aside and will not delete, for as long as it is there.
func (v sight) keptAlarms(say sayer) {
	for _, id := range v.state.MemberIDs() {
		k := v.peers[id].Report.Watch.Kept
		if k.Folders == 0 {
			continue
		}
		where := k.Dir
		if k.Folders > 1 {
			where = fmt.Sprintf("%d folders, the oldest is %s", k.Folders, k.Dir)
		}
		say(dataKept, "member %s has set aside %s that may exist nowhere else: %d MiB in %s; move or delete it yourself",
			id, k.What, k.MiB, where).of(id)
	}
}
