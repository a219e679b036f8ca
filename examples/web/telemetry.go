package main

import (
	"context"
	"errors"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/trace"

	"weensydb/client"
)

// telemetry is a client.Hook that records a span and a duration for each operation. It omits the
// keys, which may be private.
type telemetry struct {
	tracer   trace.Tracer
	duration metric.Float64Histogram
}

func newTelemetry(traces trace.TracerProvider, meters metric.MeterProvider) (client.Hook, error) {
	duration, err := meters.Meter("weensydb").Float64Histogram("db.client.operation.duration",
		metric.WithUnit("s"), metric.WithExplicitBucketBoundaries(0.0001, 0.001, 0.01, 0.1, 1))
	return telemetry{traces.Tracer("weensydb"), duration}, err
}

func (t telemetry) Start(ctx context.Context, op string, _ []string) func(error) {
	began := time.Now()
	labels := []attribute.KeyValue{attribute.String("db.system.name", "weensydb"), attribute.String("db.operation.name", op)}
	ctx, span := t.tracer.Start(ctx, op, trace.WithSpanKind(trace.SpanKindClient), trace.WithAttributes(labels...))
	return func(err error) {
		if isFailure(err) {
			if failed, ok := errors.AsType[*client.OpError](err); ok {
				err = failed.Err // without the key
			}
			span.SetStatus(codes.Error, err.Error())
			labels = append(labels, attribute.String("error.type", "_OTHER"))
		}
		t.duration.Record(ctx, time.Since(began).Seconds(), metric.WithAttributes(labels...))
		span.End()
	}
}

// isFailure is false for ordinary results, such as a miss on a server that is up.
func isFailure(err error) bool {
	ordinary := err == nil || errors.Is(err, client.ErrNotFound) || errors.Is(err, client.ErrNotStored) || errors.Is(err, client.ErrExists)
	return !ordinary || errors.Is(err, client.ErrServerDown)
}
