/**
 * Lets a service change a request and its response below any wrapper of a connection, which so sees
 * neither change. The envelope travels in the call's options, and the connection applies it. A
 * wrapper that drops or serializes the options loses it, so the service must work without it too.
 */

export interface Envelope {
  wrap(request: unknown): unknown;
  /** May throw, which rejects the call. */
  readonly unwrap: (response: unknown) => unknown;
}

/** The symbol is registered, because a command may load a module that has its own raftchart. */
const envelopeKey = Symbol.for('raftchart.envelope');

export function withEnvelope<O extends object>(options: O | undefined, envelope: Envelope): O {
  // In V8, adding a property to a spread copy is several times slower.
  const copy: { [envelopeKey]?: Envelope } = Object.assign({}, options);
  copy[envelopeKey] = envelope;
  return copy as O;
}

/** Calls `send`, with the envelope of the options if they have one. */
export function sendInEnvelope<T, R>(
  request: T,
  options: object | undefined,
  send: (request: T) => Promise<R>,
): Promise<R> {
  const envelope = (options as { [envelopeKey]?: Envelope } | undefined)?.[envelopeKey];
  if (envelope === undefined) return send(request);
  return send(envelope.wrap(request) as T).then(envelope.unwrap) as Promise<R>;
}
