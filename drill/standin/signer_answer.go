package standin

import (
	"encoding/json"
	"net/http"
	"strings"

	"roundtable/chain/k1"
)

// This file turns a signer's response into a signature, or into the exception that nodeos logs for that response. The
// exceptions are copied from logs recorded from a real nodeos (the set named "e-signature-provider").

// read parses the response. Any status other than 404 and 500 counts as success.
func (p *keosdProvider) read(status int, body string) (string, error) {
	switch status {
	case http.StatusNotFound:
		return "", newError(0, "exception", "unspecified", "URL not found: "+p.url, `{"url":`+quoteJSON(p.url)+`}`,
			clientSite(328, "post_sync"))
	case http.StatusInternalServerError:
		return "", parseException(body)
	default:
		return parseSignatureBody(body)
	}
}

func parseException(body string) *chainError {
	var answer struct {
		Error struct {
			Code       *int64
			Name, What *string
			Details    []struct{ Message string }
		}
	}
	err := json.Unmarshal([]byte(body), &answer)
	sent := answer.Error
	if err != nil || sent.Code == nil || sent.Name == nil || sent.What == nil {
		return newError(0, "exception", "unspecified", "Request failed with 500 response, but response was not parseable",
			"", clientSite(325, "post_sync"))
	}
	refusal := &chainError{code: *sent.Code, name: *sent.Name, what: *sent.What}
	for _, detail := range sent.Details {
		refusal.entries = append(refusal.entries, errorEntry{message: detail.Message, at: clientSite(315, "post_sync")})
	}
	return refusal
}

// parseSignatureBody returns the text of a signature, which signers.sign verifies.
func parseSignatureBody(body string) (string, error) {
	text, kind := looseString(body)
	if kind != "" {
		return "", newError(7, "bad_cast_exception", "Bad Cast", "Invalid cast from "+kind+" to string",
			`{"type":"`+kind+`"}`, site{"variant.cpp", 498, "as_string"})
	}
	if _, err := k1.ParseSignature(text); err == nil {
		return text, nil
	}
	// The recorded logs cover only one malformed signature with a "_", so all such signatures get its first error entry.
	if strings.Contains(text, "_") {
		return "", newError(8, "out_of_range_exception", "Out of Range", "read datastream of length 6 over by -5",
			`{"method":"read","len":6,"over":-5}`, site{"datastream.cpp", 6, "throw_datastream_range_error"})
	}
	data := `{"str":` + quoteJSON(text) + `}`
	at := func(line int) site { return site{"signature.cpp", line, "sig_parse_base58"} }
	err := assertError("pivot != std::string::npos: No delimiter in string, cannot determine type: "+text, data, at(24))
	err.entries = append(err.entries, errorEntry{"error parsing signature", data, at(32)})
	return "", err
}

// looseString casts a response to a string as leniently as nodeos does. If it cannot, kind is the response's type.
func looseString(body string) (text, kind string) {
	body = strings.TrimSpace(body)
	switch {
	case strings.HasPrefix(body, "{"):
		return "", "object_type"
	case strings.HasPrefix(body, "["):
		return "", "array_type"
	case strings.HasPrefix(body, `"`):
		if json.Unmarshal([]byte(body), &text) != nil {
			return "", ""
		}
		return text, ""
	case body == "null":
		return "", ""
	}
	text, _, _ = strings.Cut(body, " ")
	return text, ""
}
