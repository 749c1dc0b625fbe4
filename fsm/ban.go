package fsm

// keptBansSince is the first entry version in which a new ban cannot evict an older one.
const keptBansSince = 13

// ban records a member's removal at a time in Unix ms. A forgotten ban would make that member's certificate work again,
// and a removal must never be refused for lack of room. So the bans have no limit: each is small, and needs an admin.
func (s *State) ban(id string, at int64) {
	if len(s.Banned) >= maxBanned && s.useVersion(keptBansSince) {
		s.Banned = withKey(s.Banned, id, at)
		return
	}
	s.Banned = putBounded(s.Banned, id, at, maxBanned, func(at int64) int64 { return at })
}
