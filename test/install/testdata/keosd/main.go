// Command keosd stands in for a keosd with one unlocked key: keosd NETWORK ADDRESS PRIVATE-KEY
package main

import (
	"bufio"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"

	"roundtable/chain/k1"
)

func main() {
	key, err := k1.ParsePrivate(os.Args[3])
	if err != nil {
		log.Fatal(err)
	}
	listener, err := net.Listen(os.Args[1], os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	for {
		conn, err := listener.Accept()
		if err != nil {
			log.Fatal(err)
		}
		go serve(conn, key)
	}
}

// serve does without http.Server, which refuses the Host that nodeos sends to a socket: its path.
func serve(conn net.Conn, key *k1.PrivateKey) {
	defer conn.Close()
	in := bufio.NewReader(conn)
	for {
		request, err := http.ReadRequest(in)
		if err != nil {
			return
		}
		body, _ := io.ReadAll(request.Body)
		answer := fmt.Sprintf("[%q]", key.Public())
		var params [2]string
		if json.Unmarshal(body, &params) == nil && params[0] != "" {
			digest, _ := hex.DecodeString(params[0])
			answer = fmt.Sprintf("%q", key.Sign([32]byte(digest)))
		}
		fmt.Fprintf(conn, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(answer), answer)
	}
}
