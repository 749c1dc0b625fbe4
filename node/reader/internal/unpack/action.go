package unpack

import "roundtable/node/reader/internal/pb/field"

const (
	permissionLevelSize = 2 * nameSize
	minActionSize       = 2*nameSize + 2
)

// ActionJSON appends the JSON form of an action's data, if any, to dst.
type ActionJSON func(dst []byte, account, name Name, data []byte) []byte

// Action is a call of a contract.
type Action struct {
	Account, Name Name
	Authorization []byte // pairs of names: actor and permission
	Data          []byte
}

// Action reads an action.
func (r *Reader) Action() Action {
	return Action{
		Account:       r.Name(),
		Name:          r.Name(),
		Authorization: r.Take(r.Count(permissionLevelSize) * permissionLevelSize),
		Data:          r.Bytes(),
	}
}

// Write writes an Action as field f. It calls json only if it is non-nil and there is data.
func (a Action) Write(w *Writer, f Field, json ActionJSON) {
	action := w.Begin(f)
	a.Account.Write(w, field.Action_Account)
	a.Name.Write(w, field.Action_Name)
	for r := NewReader(a.Authorization); r.Len() > 0; {
		level := w.Begin(field.Action_Authorization)
		r.Name().Write(w, field.PermissionLevel_Actor)
		r.Name().Write(w, field.PermissionLevel_Permission)
		w.End(level)
	}
	if json != nil && len(a.Data) > 0 {
		text := w.Begin(field.Action_JsonData)
		w.Buf = json(w.Buf, a.Account, a.Name, a.Data)
		w.EndString(text)
	}
	w.Bytes(field.Action_RawData, a.Data)
	w.End(action)
}
