package relays

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"
)

// post calls nodeos' HTTP API.
func post(ctx context.Context, address, path, body string, answer any) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+address+"/v1/"+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusCreated { // the producer API says 201
		return fmt.Errorf("%s for %s %s", resp.Status, path, body)
	}
	return json.NewDecoder(resp.Body).Decode(answer)
}

// askStateHistory sends one short request to the websocket of the state history, and returns its answers.
func askStateHistory(ctx context.Context, address string, request []byte, count int) ([][]byte, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: %s\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"+
		"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Version: 13\r\n\r\n", address)
	in := bufio.NewReader(conn)
	for line := ""; line != "\r\n"; {
		if line, err = in.ReadString('\n'); err != nil {
			return nil, err
		}
	}
	const binaryMessage, masked = 0x82, 0x80 // with a mask of zeros
	if _, err := conn.Write(append([]byte{binaryMessage, masked | byte(len(request)), 0, 0, 0, 0}, request...)); err != nil {
		return nil, err
	}
	answers := make([][]byte, 1+count) // the ABI comes first
	for i := range answers {
		if answers[i], err = readMessage(in); err != nil {
			return nil, err
		}
	}
	return answers[1:], nil
}

// readMessage joins the frames of a websocket's message.
func readMessage(in io.Reader) (message []byte, err error) {
	for final := false; !final; {
		var head [2]byte
		var size [8]byte
		if _, err := io.ReadFull(in, head[:]); err != nil {
			return nil, err
		}
		final, size[7] = head[0]&0x80 != 0, head[1]
		if _, err := io.ReadFull(in, size[8-map[byte]int{126: 2, 127: 8}[head[1]]:]); err != nil {
			return nil, err
		}
		frame := make([]byte, binary.BigEndian.Uint64(size[:]))
		if _, err := io.ReadFull(in, frame); err != nil {
			return nil, err
		}
		message = append(message, frame...)
	}
	return message, nil
}

// Each answer begins with its kind, the head and the last irreversible block.
const (
	blockPosition = 4 + 32
	answerHead    = 1 + 2*blockPosition
)

// firstInStateHistory returns the first block that has transaction traces.
func firstInStateHistory(ctx context.Context, address string) (uint32, error) {
	const getStatus = 0
	answers, err := askStateHistory(ctx, address, []byte{getStatus}, 1)
	if err != nil {
		return 0, err
	}
	if first := binary.LittleEndian.Uint32(answers[0][answerHead:]); first != 0 {
		return first, nil
	}
	return 0, errors.New("the state history is empty")
}

// readStateHistory returns an error unless each block of a range comes with its data, its traces and its deltas.
func readStateHistory(ctx context.Context, address string, first, last uint32) error {
	const getBlocks = 1
	le, count := binary.LittleEndian, last-first+1
	request := le.AppendUint32(le.AppendUint32(le.AppendUint32([]byte{getBlocks}, first), last+1), count)
	answers, err := askStateHistory(ctx, address, append(request, 0, 0, 1, 1, 1), int(count))
	for i, answer := range answers {
		rest := answer[min(len(answer), answerHead+2*(1+blockPosition)):] // after this block and the one before
		for _, part := range []string{"data", "traces", "deltas"} {
			if len(rest) == 0 || rest[0] == 0 {
				return fmt.Errorf("no %s of block %d in the state history", part, first+uint32(i))
			}
			size, n := binary.Uvarint(rest[1:])
			rest = rest[1+n+int(size):]
		}
	}
	return err
}
