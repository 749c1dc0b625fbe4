package nodeapi

import "encoding/json"

// EOSIO 2's responses have fewer fields than Leap's and Spring's.

// UnmarshalJSON parses a connection. EOSIO 2 lists only open connections, and names the peer's head "head_num".
// Spring 1.0 names it "fork_head_num".
func (c *Connection) UnmarshalJSON(b []byte) error {
	type plain Connection // without this method
	in := plain{Open: true}
	if err := json.Unmarshal(b, &in); err != nil {
		return err
	}
	*c = Connection(in)
	if c.Handshake.HeadNum > 0 {
		return nil
	}
	var older struct {
		Handshake struct {
			HeadNum     uint32 `json:"head_num"`
			ForkHeadNum uint32 `json:"fork_head_num"`
		} `json:"last_handshake"`
	}
	err := json.Unmarshal(b, &older)
	c.Handshake.HeadNum = max(older.Handshake.HeadNum, older.Handshake.ForkHeadNum)
	return err
}
