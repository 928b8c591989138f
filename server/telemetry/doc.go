// Package telemetry provides a node's logs, metrics and traces: a logger with per-component levels,
// a registry with process metrics, a trace exporter, profiles, and the build version.
//
// The only global state is the version, which the linker sets, and the runtime's profilers, so several
// nodes can run in one process.
package telemetry
