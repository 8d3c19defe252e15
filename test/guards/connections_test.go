package guards

// connectionGuards are those of outgoing connections, and of the answers that arrive on them.
func connectionGuards() []guard {
	return []guard{
		{
			name: "connections/probes", protects: "A dropped connection that only waits fails within seconds.",
			file: "internal/network/outbound/dial.go",
			cut:  "Enable: true,",
			with: "Enable: false,",
			test: "TestDroppedConnectionFailsAndIsReplaced/HTTP1",
		},
		{
			name: "connections/unacknowledged", protects: "So does one that has data to send, and gets no probes.",
			file: "internal/network/outbound/dial.go",
			cut:  "return limitRetransmission(tcp), nil",
			with: "return tcp, nil",
			test: "TestOnTheKernelsTCP/dropped_before_a_request_in_HTTP1",
		},
		{
			name: "connections/pings", protects: "So does one in HTTP/2 whose probes a proxy answers.",
			file: "internal/network/outbound/transport.go",
			cut:  "SendPingTimeout: pingAfter,",
			with: "",
			test: "TestDroppedConnectionFailsAndIsReplaced/HTTP2_behind_a_proxy",
		},
		{
			name: "connections/uploads", protects: "No ping waits behind an upload, which it would cut off.",
			file: "internal/network/outbound/transport.go",
			cut:  "connections = t.uploads",
			with: "connections = t.small",
			test: "TestSlowRequestsAreNotCutOff",
		},
		{
			name: "connections/gateway", protects: "The gateway's connection is probed, too.",
			file: "discord/gateway/handshake.go",
			cut:  "outbound.Dialer(o.NetDial)(ctx,",
			with: "[]outbound.DialFunc{o.NetDial}[0](ctx,",
			pkg:  "test/scenario",
			test: "TestConnectionsToDiscordAreDropped/HTTP2",
		},
		{
			name: "connections/compressed", protects: "An error's code is read whatever encodings the client accepts.",
			file: "discord/rest/request.go",
			cut:  "c.out.Header.Del(name)",
			with: "_ = name",
			pkg:  "proxy/api",
			test: "TestCompressedRefusalsPauseTheirRoute",
		},
		{
			name: "connections/repeat", protects: "net/http doesn't repeat a POST that may have taken effect.",
			file: "discord/rest/request.go",
			cut:  "c.out.Header.Del(name)",
			with: "_ = name",
			pkg:  "proxy/api",
			test: "TestWhatIsRepeatedAfterADroppedConnection/a_key_for_the_transport",
		},
	}
}
