/**
 * Distributed tracing with OpenTelemetry.
 *
 * A command carries its caller's W3C `traceparent`. The step passes it on to the activities and the
 * messages that it causes, so it is replicated state and survives a failover. The leader reports a
 * span for each such step, and whichever process runs an attempt reports one for that. All are
 * children of the caller's span, so a process that is killed leaves no span without a parent.
 *
 * The package never imports `@opentelemetry/api`. It reads the registry that all 1.x copies of that
 * API share, which works in bundles too, and costs one property read if there is none.
 */

interface SpanContext {
  readonly traceId: string;
  readonly spanId: string;
  readonly traceFlags: number;
}

interface Span {
  spanContext(): SpanContext;
  setAttribute(key: string, value: string): void;
  setStatus(status: { readonly code: number; readonly message: string }): void;
  end(): void;
}

interface Context {
  getValue(key: symbol): unknown;
  setValue(key: symbol, value: unknown): Context;
}

interface Registry {
  readonly context?: { active(): Context; with<T>(context: Context, run: () => T): T };
  readonly trace?: {
    getTracer(name: string): { startSpan(name: string, options: object, parent: Context): Span };
  };
}

/** A failure. Its `code`, or else its `name`, becomes the attribute `error.type`. */
export interface SpanError {
  readonly name: string;
  readonly code?: unknown;
  readonly message: string;
}

export interface OpenSpan {
  /** Calls `run` with the span as the active one. */
  activate<T>(run: () => T): T;
  end(error?: SpanError): void;
}

const registryKey = Symbol.for('opentelemetry.js.api.1');
const spanKey = Symbol.for('OpenTelemetry Context Key SPAN');
const globals = globalThis as { readonly [registryKey]?: Registry };
const errorStatus = 2;
const traceparentPattern = /^00-(?!0{32})[\da-f]{32}-[\da-f]{16}-[\da-f]{2}$/u;

export function isTraceparent(value: unknown): value is string {
  return typeof value === 'string' && traceparentPattern.test(value);
}

/** Returns the field `trace` for a command, if the caller has an active span. */
export function activeTrace(): { readonly trace: string } | undefined {
  const span = globals[registryKey]?.context?.active().getValue(spanKey) as Span | undefined;
  if (span === undefined) return undefined;
  const { traceId, spanId, traceFlags } = span.spanContext();
  const trace = `00-${traceId}-${spanId}-${traceFlags.toString(16).padStart(2, '0')}`;
  return isTraceparent(trace) ? { trace } : undefined;
}

export function isTracing(): boolean {
  const registry = globals[registryKey];
  return registry?.trace !== undefined && registry.context !== undefined;
}

/** The user's code may call these on the active span. */
const ignoredMethods = Object.fromEntries(
  'setAttribute setAttributes addEvent addLink addLinks setStatus updateName recordException end'
    .split(' ')
    .map((name) => [
      name,
      function (this: object): object {
        return this;
      },
    ]),
);

/** Returns a stand-in for a caller's span, which records nothing. */
function remoteSpanOf(traceparent: string): object {
  const [, traceId, spanId, flags = ''] = traceparent.split('-');
  const fields = { traceId, spanId, traceFlags: Number.parseInt(flags, 16), isRemote: true };
  return { ...ignoredMethods, isRecording: () => false, spanContext: () => fields };
}

/** Calls `run`, so that the spans that it starts are children of a caller's span. */
export function withinTrace<T>(traceparent: string, run: () => T): T {
  const context = globals[registryKey]?.context;
  if (context === undefined) return run();
  return context.with(context.active().setValue(spanKey, remoteSpanOf(traceparent)), run);
}

/** Starts a span. Without `traceparent` it begins a trace. Call it only if {@link isTracing}. */
export function startSpan(
  name: string,
  traceparent: string | undefined,
  attributes: Readonly<Record<string, string | number>>,
): OpenSpan {
  const { trace, context } = globals[registryKey] as Required<Registry>;
  const parent = context.active().setValue(spanKey, traceparent && remoteSpanOf(traceparent));
  const prefixed = Object.entries(attributes).map(([key, value]) => [`raftchart.${key}`, value]);
  const span = trace
    .getTracer('raftchart')
    .startSpan(name, { attributes: Object.fromEntries(prefixed) }, parent);
  return {
    activate: (run) => context.with(parent.setValue(spanKey, span), run),
    end(error) {
      if (error !== undefined) {
        const { name, code, message } = error;
        span.setAttribute('error.type', typeof code === 'string' ? code : name);
        span.setStatus({ code: errorStatus, message });
      }
      span.end();
    },
  };
}
