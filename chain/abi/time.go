package abi

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"roundtable/chain"
)

const timeLayout = "2006-01-02T15:04:05"

func appendTime(dst []byte, k kind, v int64) []byte {
	switch k {
	case kindTimePoint:
		return time.UnixMicro(v).UTC().AppendFormat(dst, timeLayout+".000")
	case kindTimePointSec:
		return time.Unix(v, 0).UTC().AppendFormat(dst, timeLayout)
	}
	return time.UnixMilli(chain.Slot(v).UnixMilli()).UTC().AppendFormat(dst, timeLayout)
}

func packTime(dst []byte, k kind, text string) ([]byte, error) {
	t, err := time.Parse(timeLayout, text)
	if err != nil {
		t, err = time.Parse(time.RFC3339, text)
	}
	if err != nil {
		return nil, errors.New(`must be a time such as "2030-01-02T15:04:05", in UTC unless it has an offset`)
	}
	switch k {
	case kindTimePoint:
		if t.Nanosecond()%int(time.Microsecond) != 0 {
			return nil, errors.New("must be a time in whole microseconds")
		}
		return binary.LittleEndian.AppendUint64(dst, uint64(t.UnixMicro())), nil
	case kindTimePointSec:
		return packTicks(dst, t, time.Unix(0, 0), time.Second)
	}
	return packTicks(dst, t, time.UnixMilli(chain.EpochMillis), chain.SlotMillis*time.Millisecond)
}

// packTicks appends the number of ticks from the epoch to t, in 32 bits.
func packTicks(dst []byte, t, epoch time.Time, tick time.Duration) ([]byte, error) {
	if end := epoch.Add(math.MaxUint32 * tick); t.Before(epoch) || t.After(end) {
		return nil, fmt.Errorf("must be from %s to %s", epoch.UTC().Format(timeLayout), end.UTC().Format(timeLayout))
	}
	if t.Sub(epoch)%tick != 0 {
		return nil, fmt.Errorf("must be a time in whole multiples of %s", tick)
	}
	return binary.LittleEndian.AppendUint32(dst, uint32(t.Sub(epoch)/tick)), nil
}
