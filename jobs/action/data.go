package action

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"roundtable/chain/abi"
	"roundtable/fsm"
	"roundtable/jobs/runner"
	"roundtable/node/nodeapi"
)

const (
	// maxDataBytes limits the data of a single-action transaction, leaving room for the header, names and lengths.
	maxDataBytes = fsm.MaxTransaction - 64
	// The size of each additional action and permission.
	actionSize, permissionSize = 19, 16
)

// draft is a job's actions with the types of their data.
type draft struct {
	specs       []fsm.ActionSpec
	types       []abi.Type
	missingData []int // indexes of the actions whose data the job's program supplies
}

// draft looks up the actions' data types in the contracts' ABIs.
func (s *Sender) draft(ctx context.Context, job fsm.JobSpec) (draft, error) {
	d := draft{specs: job.Actions()}
	for i, spec := range d.specs {
		dataType, err := s.dataType(ctx, spec)
		if err != nil {
			return d, err
		}
		d.types = append(d.types, dataType)
		if spec.Data == "" {
			d.missingData = append(d.missingData, i)
		}
	}
	return d, nil
}

// actions returns an attempt's actions with their data, running the job's program if it has one.
func (r *run) actions(ctx context.Context, job fsm.JobSpec) (draft, []nodeapi.Action, error) {
	d, err := r.draft(ctx, job)
	if err != nil {
		return d, nil, err
	}
	if job.HasProgram {
		output, err := r.cfg.Data(ctx, r.attempt)
		if err != nil {
			return d, nil, err
		}
		if err := d.fill([]byte(output.Reveal())); err != nil {
			return d, nil, err
		}
		if err := r.checkSuppliedData(d); err != nil {
			return d, nil, err
		}
	}
	actions, err := d.encode()
	return d, actions, err
}

// checkSuppliedData fails if the program's data does not fit the ABI. The encoder's error quotes what the program
// printed, so it goes only to the attempt's log.
func (r *run) checkSuppliedData(d draft) error {
	for _, i := range d.missingData {
		spec := d.specs[i]
		if _, err := d.types[i].Encode([]byte(spec.Data)); err != nil {
			r.log("the data does not fit %s::%s: %v", spec.Account, spec.Name, err)
			return fmt.Errorf("the command's data does not fit %s::%s%s", spec.Account, spec.Name, runner.SeeLogs)
		}
	}
	return nil
}

// fill parses the missing action data from a program's output: one JSON value per action, or a single list. If the
// program asked to end the attempt instead, the error has type ending.
func (d draft) fill(output []byte) error {
	values, err := jsonValues(output)
	if err == nil && len(values) == 1 {
		// If the action itself has a field named "skip" or "later", the value is action data.
		if answer, ok := requestedEnding(values[0]); ok &&
			(len(d.missingData) > 1 || !d.matchesABI(d.missingData[0], values[0])) {
			return answer
		}
		if len(d.missingData) > 1 {
			err = json.Unmarshal(values[0], &values)
		}
	}
	if err != nil || len(values) != len(d.missingData) {
		wanted := "the action's data as one JSON object"
		if len(d.missingData) > 1 {
			wanted = fmt.Sprintf("%d JSON objects, one for each action without data", len(d.missingData))
		}
		return fmt.Errorf(`the command must print %s, or {"skip":true} if there is nothing to do, and the rest on stderr`,
			wanted)
	}
	for i, action := range d.missingData {
		d.specs[action].Data = string(values[i])
	}
	return nil
}

func (d draft) matchesABI(action int, data []byte) bool {
	_, err := d.types[action].Encode(data)
	return err == nil
}

func jsonValues(text []byte) (values []json.RawMessage, err error) {
	for decoder := json.NewDecoder(bytes.NewReader(text)); ; {
		var value json.RawMessage
		if err := decoder.Decode(&value); errors.Is(err, io.EOF) {
			return values, nil
		} else if err != nil {
			return nil, err
		}
		values = append(values, value)
	}
}

// requestedEnding parses a program's "skip" or "later" answer.
func requestedEnding(value []byte) (ending, bool) {
	var answer struct {
		Skip    bool   `json:"skip"`
		Later   bool   `json:"later"`
		Message string `json:"message"`
	}
	decoder := json.NewDecoder(bytes.NewReader(value))
	decoder.DisallowUnknownFields()
	switch {
	case decoder.Decode(&answer) != nil || answer.Skip == answer.Later:
		return ending{}, false
	case answer.Skip:
		return ending{fsm.EndUnneeded, cmp.Or(answer.Message, "the command found nothing to do")}, true
	}
	return ending{fsm.EndLater, cmp.Or(answer.Message, "the command asked for a later attempt")}, true
}

// encode returns the packed actions. An action whose data has not been supplied yet is left empty.
func (d draft) encode() ([]nodeapi.Action, error) {
	var actions []nodeapi.Action
	size := 0
	room := maxDataBytes + actionSize + permissionSize
	for i, spec := range d.specs {
		a := nodeapi.Action{Account: nodeapi.Name(spec.Account), Name: nodeapi.Name(spec.Name)}
		for _, s := range spec.Signers() {
			a.Auth = append(a.Auth, nodeapi.Permission{Actor: nodeapi.Name(s.Actor), Name: nodeapi.Name(s.Permission)})
		}
		if spec.Data != "" {
			var err error
			if a.Data, err = d.types[i].Encode([]byte(spec.Data)); err != nil {
				return nil, &Problem{
					fmt.Sprintf("the data does not fit %s::%s: %v", spec.Account, spec.Name, err),
					"compare it with: cleos get abi " + spec.Account,
				}
			}
		}
		actions = append(actions, a)
		size += len(a.Data)
		room = room - actionSize - len(a.Auth)*permissionSize
	}
	if size > room {
		return nil, &Problem{
			fmt.Sprintf("the data takes %d bytes, and the limit is %d", size, room), "split it across several jobs",
		}
	}
	return actions, nil
}

// dataType returns the type of the action's data in the contract's current ABI.
func (s *Sender) dataType(ctx context.Context, spec fsm.ActionSpec) (none abi.Type, err error) {
	const hint = "check account and name under [action]"
	var answer struct {
		ABI string `json:"abi"`
	}
	err = s.cfg.Node.Call(ctx, "/v1/chain/get_raw_abi", map[string]string{"account_name": spec.Account}, &answer)
	switch {
	case errors.Is(err, nodeapi.ErrNoTable):
		return none, &Problem{fmt.Sprintf("the chain has no account %s", spec.Account), hint}
	case err != nil:
		return none, unchecked(err)
	}
	// nodeos versions differ in their base64 padding.
	packed, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(answer.ABI, "="))
	switch {
	case err != nil:
		return none, unchecked(fmt.Errorf("the ABI of %s: %w", spec.Account, err))
	case len(packed) == 0:
		return none, &Problem{fmt.Sprintf("the account %s has no ABI", spec.Account), hint}
	}
	contract, err := abi.Parse(packed)
	if err != nil {
		return none, &Problem{
			fmt.Sprintf("the ABI of %s is not usable: %v", spec.Account, err), "contact the contract's owner",
		}
	}
	dataType, ok := contract.Action(spec.Name)
	if !ok {
		return none, &Problem{fmt.Sprintf("the contract %s has no action %s", spec.Account, spec.Name), hint}
	}
	return dataType, nil
}
