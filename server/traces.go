package server

import (
	"context"
	"log/slog"
	"time"

	"catbird/router"
	"catbird/server/telemetry"
)

// flushTimeout bounds the export of the last spans, so that a collector that hangs does not delay
// the shutdown.
const flushTimeout = 5 * time.Second

// buildTraces builds the trace exporter, which is the first component to start and the last to
// stop.
func (s *Server) buildTraces(ctx context.Context, log *slog.Logger) error {
	t := s.cfg.Traces
	if t.SDKDisabledIsInvalid() {
		log.With(telemetry.ComponentKey, "traces").Warn("OTEL_SDK_DISABLED is ignored: it must be true or false", "value", t.SDKDisabled)
	}
	c := telemetry.TracesConfig{
		URL: t.URL(), Service: t.ServiceName, Version: s.version, Node: s.cfg.Cluster.NodeName, Logger: log, Registerer: s.registry,
	}
	var err error
	if c.URL != "" {
		if c.Sampler, err = telemetry.ParseSampler(t.Sampler, t.SamplerArg); err != nil {
			return err
		}
	}
	if s.traces, err = telemetry.NewTraces(ctx, c); err != nil {
		return err
	}
	s.hooks.Add("traces", min(flushTimeout, s.cfg.Drain.Timeout/4), func(ctx context.Context) error {
		s.traces.Stop(ctx)
		return nil
	})
	return nil
}

// requestContext returns the request id and the current span, to be sent with a request that is
// forwarded to another node.
func (s *Server) requestContext(ctx context.Context) (requestID, traceparent string) {
	if s.traces.Provider() != nil {
		traceparent = telemetry.Traceparent(ctx)
	}
	return router.RequestID(ctx), traceparent
}
