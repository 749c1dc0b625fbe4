package api

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// hello is how long a manager that has just started takes to hear of the others.
const hello = 5 * time.Second

func (v sight) memberAlarms(say sayer) {
	members, alive := slices.DeleteFunc(v.members(), v.unstarted), 0
	standby := false // that is fit
	planned := false // that one of them is not
	missed := 0      // members that are away although nobody asked for it
	for _, m := range members {
		asked, r := v.planned(m.ID), v.peers[m.ID].Report
		planned = planned || asked && m.Role == RoleStandby
		switch {
		case !m.Alive && m.Role == RoleHolder && v.silence() != "": // productionAlarms has it
			missed++
		case !m.Alive && m.SeenSeconds < 0 && v.up < hello:
			alive++
		case !m.Alive:
			v.downAlarm(say, m).planned(asked)
			if !asked {
				missed++
			}
		default:
			alive++
			switch wanted := !m.Fit && m.Sealed == ""; {
			case wanted && m.Role != RoleWitness && !v.held(): // why no member may sign
				say(memberUnfit, "member %s is not fit: %s", m.ID, m.Reason).of(m.ID).planned(asked)
			case wanted && m.Role == RoleStandby && !m.Maintenance && !m.NoFailover:
				say(memberUnfit, "standby %s is not fit: %s", m.ID, m.Reason).of(m.ID).planned(asked)
			case wanted && m.Role == RoleStandby && !m.Maintenance && !r.Fit: // nofailover must not hide a broken node
				say(memberUnfit, "standby %s is not fit: %s", m.ID, words(r.Reason)).of(m.ID).planned(asked)
			}
		}
		standby = standby || m.Role == RoleStandby && m.Fit
	}
	if len(members) > 1 && !standby && v.held() {
		v.standbyAlarm(say, planned)
	}
	switch majority := len(members)/2 + 1; {
	case v.leader == "" || alive == len(members) || alive > majority:
	case alive == majority:
		say(noMargin, "%d of %d members are alive: one more loss stops the cluster", alive, len(members)).planned(missed == 0)
	default:
		say(noMajority, "%d of %d members are alive, which is no majority: the cluster is about to stop", alive, len(members))
	}
	v.voterAlarm(say)
	v.sizeAlarm(say)
}

// downAlarm reports a member that is not alive.
func (v sight) downAlarm(say sayer, m Member) *draft {
	if m.SeenSeconds < 0 {
		return say(memberDown, "member %s is not alive: no contact since this manager started%s", m.ID, v.trouble(m.ID)).of(m.ID).sinceAbout(v.now.Add(-v.up).UnixMilli())
	}
	return say(memberDown, "member %s is not alive: last heard %.0f s ago%s", m.ID, m.SeenSeconds, v.trouble(m.ID)).of(m.ID).since(milli(v.peers[m.ID].Seen))
}

// unstarted reports whether a member has a certificate and no more: nobody misses it yet.
func (v sight) unstarted(m Member) bool { return v.state.Unconfirmed(m.ID) && m.API == "" }

// voterAlarm reports members without a vote: the cluster survives fewer losses than its size suggests.
func (v sight) voterAlarm(say sayer) {
	voters := v.voters()
	var without, taken, unsure []string
	for _, id := range v.state.MemberIDs() {
		switch {
		case v.suffrage(id) == "voter":
		case v.state.Unconfirmed(id):
			unsure = append(unsure, id)
		case v.state.Members[id].Nonvoter:
			taken = append(taken, id)
		default:
			without = append(without, id)
		}
	}
	if voters == 0 {
		return
	}
	for _, id := range unsure {
		say(unconfirmed, "member %s was invited with a token and has no vote until it is confirmed on the host of another member", id).
			of(id).since(v.state.Members[id].Joined).hint("%s", promotion(id))
	}
	survives := fmt.Sprintf("the cluster survives the loss of %d of the voters", (voters-1)/2)
	if len(without) > 0 {
		say(fewerVoters, "%d of %d members vote, not %s: %s", voters, len(v.state.Members), strings.Join(append(without, taken...), ", "), survives)
	}
	if len(taken) > 0 {
		say(voteTaken, "an operator took the vote of %s: %s", strings.Join(taken, ", "), survives).hint("%s", promotion(taken[0]))
	}
}

// sizeAlarm warns of a cluster that is too small to survive the loss of a member.
func (v sight) sizeAlarm(say sayer) {
	switch members := len(v.state.Members); {
	case members == 1:
		say(oneMember, "there is only one member: if it fails, production stops; add two more")
	case members == 2 && v.voters() == 2:
		say(twoMembers, "there are only two members, and neither is a majority without the other: the loss or restart of either one stops production; add a third one, a small witness without a node will do")
	}
}

// voters counts the members that vote in raft.
func (v sight) voters() (n int) {
	for _, p := range v.servers {
		if p.Suffrage == "voter" {
			n++
		}
	}
	return n
}
