/**
 * Feeds a server's steps to XState inspectors. The server steps its machine directly instead of
 * running an XState actor, so this module synthesizes the inspection events.
 *
 * The feed costs nothing without an inspector. With an inspector, every step is copied to plain
 * values, although the context is copied only when it is read. Inspection is therefore meant for
 * development, not for production load.
 */
import type { Observable, Subscription } from 'rxjs';
import { type ServerSnapshot, server } from '../../machines/server.js';
import type { ServerEvent } from '../../machines/state/context.js';
import type { ServerId } from '../../machines/state/entry.js';
import type { ServerStep } from '../serverActor.js';

/** A consumer of inspection events: a function, or an observer such as `inspector.inspect`. */
export type Inspect =
  | ((event: InspectionEvent) => void)
  | { readonly next?: ((event: InspectionEvent) => void) | undefined };

/** The subset of XState's inspection events that a server emits. */
export type InspectionEvent =
  | (EventOrigin & { readonly type: '@xstate.actor' })
  /** The server received an event. For a message, `sourceRef` is the sender. */
  | (EventOrigin & {
      readonly type: '@xstate.event';
      readonly sourceRef: InspectedServer | undefined;
      readonly event: PlainEvent;
    })
  /** The transitions taken; empty if the event was ignored. */
  | (EventOrigin & {
      readonly type: '@xstate.microstep';
      readonly event: PlainEvent;
      readonly snapshot: PlainSnapshot;
      readonly _transitions: Transitions;
    })
  /** An effect of the step, reported as an action. */
  | (EventOrigin & {
      readonly type: '@xstate.action';
      readonly action: { readonly type: string; readonly params: unknown };
    })
  | (EventOrigin & {
      readonly type: '@xstate.snapshot';
      readonly event: PlainEvent;
      readonly snapshot: PlainSnapshot;
    });

interface EventOrigin {
  readonly rootId: string;
  readonly actorRef: InspectedServer;
}

type Transitions = ReturnType<typeof server.getTransitionData>;

/** Presents a server as the actor reference that XState inspectors expect. */
export interface InspectedServer {
  readonly id: string;
  readonly sessionId: string;
  readonly logic: typeof server;
  getSnapshot(): PlainSnapshot;
  /** Does nothing: inspectors cannot send events to a server. */
  send(): void;
}

/** A JSON-serializable statechart snapshot. Byte arrays are replaced by their length. */
export interface PlainSnapshot {
  readonly status: 'active';
  readonly value: ServerSnapshot['value'];
  readonly context: unknown;
  readonly output: undefined;
  readonly error: undefined;
}

interface PlainEvent {
  readonly type: string;
  readonly [name: string]: unknown;
}

interface InspectableActor {
  readonly id: ServerId;
  readonly steps$: Observable<ServerStep>;
}

/**
 * Reports every step to an inspector until it unsubscribes or the server stops. An error thrown by
 * the inspector is reported as uncaught, and does not affect the server.
 */
export function inspectFeed({ id, steps$ }: InspectableActor, inspect: Inspect): Subscription {
  let snapshot: PlainSnapshot | undefined;
  const actorRef = createActorRef(id, () => snapshot);
  const origin = { rootId: actorRef.sessionId, actorRef };
  const emit = (event: InspectionEvent) => {
    if (typeof inspect === 'function') inspect(event);
    else inspect.next?.(event);
  };
  return steps$.subscribe(({ event, before, after, effects }) => {
    if (snapshot === undefined) {
      snapshot = plainSnapshot(before ?? after);
      emit({ ...origin, type: '@xstate.actor' });
    }
    const inspectedEvent = toPlain(event ?? { type: 'xstate.init' }) as PlainEvent;
    emit({ ...origin, type: '@xstate.event', sourceRef: sourceOf(event), event: inspectedEvent });
    snapshot = plainSnapshot(after);
    if (event !== undefined && before !== undefined) {
      const _transitions = server.getTransitionData(before, event);
      emit({ ...origin, type: '@xstate.microstep', event: inspectedEvent, snapshot, _transitions });
    }
    for (const effect of effects) {
      const action = { type: effect.type, params: toPlain(effect) };
      emit({ ...origin, type: '@xstate.action', action });
    }
    emit({ ...origin, type: '@xstate.snapshot', event: inspectedEvent, snapshot });
  });
}

function createActorRef(
  id: ServerId,
  snapshotOf: () => PlainSnapshot | undefined,
): InspectedServer {
  return {
    id,
    // Inspectors display an actor's id only if that differs from the session id.
    sessionId: `raft:${id}`,
    logic: server,
    getSnapshot: () => snapshotOf()!,
    send: () => {},
  };
}

/** Returns the sender of a message, or undefined for other events. */
function sourceOf(event: ServerEvent | undefined): InspectedServer | undefined {
  if (event === undefined || !('from' in event)) return undefined;
  return createActorRef(event.from, () => undefined);
}

function plainSnapshot({ value, context }: ServerSnapshot): PlainSnapshot {
  let contextCopy: unknown;
  return {
    status: 'active',
    value,
    // Copy the context lazily: copying is expensive, and many inspectors read few snapshots.
    get context() {
      contextCopy ??= toPlain(context);
      return contextCopy;
    },
    output: undefined,
    error: undefined,
  };
}

/** Deep-copies a value to JSON-compatible data. Byte arrays are replaced by their length. */
function toPlain(value: unknown): unknown {
  if (ArrayBuffer.isView(value)) return `${value.byteLength} bytes`;
  if (typeof value === 'number') return Number.isFinite(value) ? value : String(value);
  if (typeof value !== 'object' || value === null) {
    return typeof value === 'function' ? undefined : value;
  }
  if (Array.isArray(value)) return value.map(toPlain);
  if (value instanceof Map) return Object.fromEntries([...value].map(([k, v]) => [k, toPlain(v)]));
  if (value instanceof Set) return [...value].map(toPlain);
  const { toJSON } = value as { toJSON?: () => unknown };
  if (typeof toJSON === 'function') return toPlain(toJSON.call(value));
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, toPlain(part)]));
}
