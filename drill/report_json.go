package drill

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
)

// storedReport is the JSON form of a report. It adds the fields needed to reach the same pass/fail result when the
// report is read back. Without them, slots missed during a machine stall would count against the limits.
type storedReport struct {
	Report
	Excused     int         `json:"excused"` // the number of Report.Excuses
	Stalls      stallRecord `json:"stalls,omitzero"`
	EventLimits []int       `json:"event_limits,omitempty"`
}

// WriteJSON writes the report as JSON.
func (r Report) WriteJSON(w io.Writer) error { return WriteJSON(w, []Report{r}) }

// WriteJSON writes reports as JSON: an object for one scenario, an array for several.
func WriteJSON(w io.Writer, reports []Report) error {
	list := make([]storedReport, 0, len(reports))
	for _, r := range reports {
		r.Verdict = r.verdict()
		list = append(list, storedReport{r, len(r.Excuses()), r.stalls, r.eventLimits})
	}
	var v any = list
	if len(list) == 1 {
		v = list[0]
	}
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	if err := e.Encode(v); err != nil {
		return fmt.Errorf("drill: report: %w", err)
	}
	return nil
}

// ReadJSON reads what WriteJSON wrote: one report or an array of them. The file has no timelines.
func ReadJSON(r io.Reader) ([]Report, error) {
	var raw json.RawMessage
	if err := json.NewDecoder(r).Decode(&raw); err != nil {
		return nil, fmt.Errorf("drill: report: %w", err)
	}
	list := make([]storedReport, 1)
	var target any = &list[0]
	if strings.HasPrefix(string(raw), "[") {
		target = &list
	}
	if err := json.Unmarshal(raw, target); err != nil {
		return nil, fmt.Errorf("drill: report: %w", err)
	}
	reports := make([]Report, len(list))
	for i, s := range list {
		if s.Scenario == "" || s.Runs == 0 {
			return nil, errors.New("drill: report: no scenario or no runs: was the file written by --json?")
		}
		s.stalls = s.Stalls
		s.eventLimits = s.EventLimits
		reports[i] = s.Report
	}
	return reports, nil
}
