// Package workload puts traffic on a running cluster and checks that the cluster keeps its
// guarantees. The load generator, the smoke test, the demo, the benchmarks, the chaos tests
// and the end-to-end tests all use it.
//
//   - [Engine] simulates clients that work on many conversations, at a given rate (open loop)
//     or as fast as the cluster responds (closed loop), and measures latencies. In an open
//     loop the latency of an operation counts from the time it was due, so that the time
//     during which a stalled server delays further requests is included.
//   - [Replay] replays recorded groups of real MLS clients step by step.
//   - [Smoke] tests a deployment with one conversation.
//   - [Ledger] records every change that clients request, and its outcome. During the
//     traffic it checks that no response is older than one returned before the request. At
//     the end, [Ledger.Verify] reads every conversation from its first row: every acknowledged
//     change must be there once, in its place, byte for byte and with the acknowledged epoch,
//     and no refused change may be there. Unread counts must agree with the log and with the
//     acknowledged read marks.
//
// The package uses only the client API. It neither manages nodes nor injects faults.
package workload
