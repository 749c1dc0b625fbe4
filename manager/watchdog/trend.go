package watchdog

import (
	"math"
	"slices"
	"time"
)

// trend estimates how fast free space shrinks, from the last few hours of samples.
type trend struct {
	samples []sample
	last    sample // the latest measurement, even if no sample was due
}

type sample struct {
	at   time.Time
	left float64 // bytes
}

const (
	sampleInterval = 5 * time.Minute
	sampleWindow   = 6 * time.Hour
	minSamples     = 25               // two hours, longer than nodeos takes to load its state
	minSampleGap   = 30 * time.Minute // minimum time between two samples that are compared
	maxSampleGap   = time.Hour
	rateSamples    = 3 // minRate's window: 15 minutes
	burstFactor    = 4 // a rate above this multiple of the lowest rate is a burst, not steady growth
)

// add takes a sample if one is due.
func (t *trend) add(at time.Time, left uint64) {
	t.last = sample{at, float64(left)}
	if n := len(t.samples); n > 0 && at.Sub(t.samples[n-1].at) < sampleInterval {
		return
	}
	t.samples = slices.DeleteFunc(t.samples, func(s sample) bool { return at.Sub(s.at) > sampleWindow })
	t.samples = append(t.samples, t.last)
}

// skip shifts the samples so that the trend ignores everything since the last measurement.
func (t *trend) skip(at time.Time, left uint64) {
	for i, s := range t.samples {
		t.samples[i] = sample{s.at.Add(at.Sub(t.last.at)), s.left + float64(left) - t.last.left}
	}
	t.last = sample{at, float64(left)}
}

// minRate returns the smallest rate of change in any 15 minutes of the last two hours, in bytes per second. A chain
// grows continuously, whereas loading a snapshot or downloading a file causes only a burst.
func (t *trend) minRate() float64 {
	recent := t.samples[len(t.samples)-minSamples:]
	lowest := math.Inf(1)
	for i, b := range recent[rateSamples:] {
		a := recent[i]
		lowest = min(lowest, math.Abs(a.left-b.left)/b.at.Sub(a.at).Seconds())
	}
	return lowest
}

// timeUntilFull returns the time until the space runs out, or 0 if that is far off or unknown. It uses the median rate
// over periods of up to an hour, which ignores one-off growth such as a snapshot.
func (t *trend) timeUntilFull(left uint64) time.Duration {
	if len(t.samples) < minSamples {
		return 0
	}
	var rates []float64 // bytes per second
	for i, a := range t.samples {
		for _, b := range t.samples[i+1:] {
			if d := b.at.Sub(a.at); d >= minSampleGap && d <= maxSampleGap {
				rates = append(rates, (a.left-b.left)/d.Seconds())
			}
		}
	}
	if len(rates) == 0 {
		return 0
	}
	slices.Sort(rates)
	const soon = 365 * 24 * time.Hour
	rate := rates[len(rates)/2]
	if lowest := t.minRate(); rate > burstFactor*lowest {
		rate = lowest
	}
	if seconds := float64(left) / rate; rate > 0 && seconds < soon.Seconds() {
		return max(time.Duration(seconds*float64(time.Second)), time.Second)
	}
	return 0
}
