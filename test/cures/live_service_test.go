package cures

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
)

func liveHosts(c *cluster) {
	c.up()
	c.set("tls.hosts", `["balancer.example.org"]`)
	c.awaitOutput("roundtable certificate show", "balancer.example.org")
}

func liveMessages(c *cluster) {
	url := c.receiver()
	c.up()
	c.set("notify.webhook_file", quote(c.put(in(c.last, "chat"), url+"/chat")), "notify.format", `"discord"`,
		"notify.history", `["token"]`, "notify.severity", `"info"`,
		"notify.heartbeat_file", quote(c.put(in(c.last, "pulse"), url+"/pulse")), "notify.heartbeat_interval", `"5s"`)
	c.awaitOutput("cat received", `(/pulse.*){3}`)
	c.put(in(c.last, "chat"), url+"/new-chat")
	c.put(in(c.last, "pulse"), url+"/new-pulse")
	c.run("roundtable token create alice --role read")
	c.awaitOutput("cat received", `/new-chat \{[^/]*"content":[^}]*alice`)
	c.awaitOutput("cat received", "/new-pulse")
	c.set("notify.on_event", quote(c.script("hook", "sleep 20")), "notify.hook_timeout", `"1s"`)
	c.run("roundtable maintenance on m1") // a note
	c.awaitOutput("cat received", "is in maintenance")
	c.alert("notification_failed", "on_event")
	c.set("notify.repeat", `"5s"`)
	c.must(c.Freeze(c.last, drill.Node))
	c.awaitOutput("cat received", `critical \(repeat\)`)
	c.must(c.Thaw(c.last, drill.Node))
}

func livePublicAPI(c *cluster) {
	address := box.FreeAddress(c.T)
	c.write(c.last, "public_api.listen", quote(address))
	c.write(c.first, "public_api.listen", quote(box.FreeAddress(c.T)))
	c.write(c.first, "public_api.paths", `["/v1/trace_api/get_block"]`)
	c.up()
	curl := "curl -si http://" + address
	getBlock := curl + `/v1/chain/get_block -d '{"block_num_or_id":2}'`
	c.set("public_api.paths", `["/v1/trace_api/get_block"]`, "public_api.allow_origin", `"https://a.example"`,
		"public_api.allow_headers", `"X-Own"`, "public_api.allow_credentials", "true", "public_api.max_age", `"77s"`,
		"public_api.max_body", `"1KiB"`)
	for _, header := range []string{"Origin: https://a.example", "Headers: X-Own", "Credentials: true", "Max-Age: 77"} {
		c.awaitOutput(curl+"/v1/chain/get_info -X OPTIONS -H 'Origin: https://a.example'", header)
	}
	c.expect(curl+"/v1/chain/get_account -d "+strings.Repeat("x", 2000), "HTTP/1.1 413")

	const hits = "curl -s --unix-socket api.sock http://manager/metrics | grep '^roundtable_public.*cache'"
	c.awaitOutput(getBlock+"; "+hits, `cache\S* [1-9]`)
	setAndAwait := func(maxAge string, pairs ...string) { // the server takes all its settings at once, every second
		c.set(append(pairs, "public_api.max_age", quote(maxAge+"s"))...)
		c.awaitOutput(curl+"/v1/chain/get_info -X OPTIONS", "Max-Age: "+maxAge)
	}
	setAndAwait("78", "public_api.cache", `"0"`)
	if before, after := c.run(hits), c.run(getBlock+" -o /dev/null; "+hits); before != after {
		c.T.Errorf("got %q without a cache, want it to stay at %q", after, before)
	}

	setAndAwait("79", "public_api.max_connections", "1", "public_api.timeout", `"1s"`)
	hangEnds := drill.SlotNow() + 16
	c.must(c.HangNode(c.T.Context(), c.last, 8*time.Second))
	c.expect(getBlock+" & "+curl+`/v1/chain/get_account -d '{"account_name":"eosio"}'; wait`, `1.1 503 .*1.1 50[34] `)

	c.set("public_api.members", "{ m1 = "+quote(strings.TrimPrefix(c.receiver(), "http://"))+" }")
	c.awaitMember(c.last, "has recovered", func(m wire.Member) bool { return m.Fit && uint64(m.Head.Slot) > hangEnds })
	c.HandOver(c.last, c.last.ID) // a node that produces passes its requests on
	c.awaitOutput(curl+"/v1/trace_api/get_block -d {} -o /dev/null; cat received", "trace_api")
}

func liveReader(c *cluster) {
	c.write(c.last, "reader.tls", "false", "reader.store", c.refusingBucket(),
		"reader.env_file", c.credentials("old.env", "FIRSTKEY"))
	c.Up()
	awaitAnswer := func(method, pattern string) {
		c.Eventually(patience, method, func(context.Context) error {
			response, err := c.call("/sf.firehose.v2." + method)
			if err != nil {
				return err
			}
			defer response.Body.Close()
			body, _ := io.ReadAll(io.LimitReader(response.Body, 100))
			return matches(fmt.Sprint(response.Header, response.Trailer, string(body)), pattern)
		})
	}
	awaitAnswer("Stream/Blocks", `Grpc-Status:\[16\]`)
	c.set("reader.auth", "false", "reader.chain_name", `"renamed"`, "reader.max_streams", "1",
		"reader.env_file", c.credentials("new.env", "SECONDKEY"))
	awaitAnswer("EndpointInfo/Info", "renamed")
	c.stream("/sf.bstream.v1.BlockStream/Blocks")
	awaitAnswer("Stream/Blocks", `Grpc-Status:\[8\]`)
	c.awaitOutput("cat received", "Credential=SECONDKEY")
	c.credentials("new.env", "THIRDKEY")
	c.awaitOutput("cat received", "Credential=THIRDKEY")
}
