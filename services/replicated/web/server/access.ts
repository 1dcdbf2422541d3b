/**
 * The app's access rules, and their enforcement. Every state, event and error message that a
 * client receives about an instance is built in this file, from what the app's functions return.
 */
import type {
  AnyMachineSnapshot,
  EmittedFrom,
  EventFromLogic,
  EventObject,
  InputFrom,
  SnapshotFrom,
} from 'xstate';
import type { RaftError, RejectionReason } from '../../../../actors/raftError.js';
import type { WebRequest } from '../../../platform/operations/http/httpExchange.js';
import { type Extension, type Packed, pack } from '../../model/packing/pack.js';
import { packError } from '../../model/packing/packedState.js';
import { withoutBuffers } from '../../model/packing/tagPaths.js';
import type { MachinesByName } from '../../replicate.js';
import { RejectedRequest } from '../clientError.js';
import type { Address, VisibleState } from '../protocol.js';
import { type ReasonFields, reasonFieldsOf } from '../protocol.js';

/** Identifies a user and the instance that the user wants to access. */
export interface Subject<Name, User> {
  /** The user that the app's `identify` function returned; undefined if it has no `identify`. */
  readonly user: User;
  readonly machine: Name;
  readonly key: string;
}

/** What a client wants to do. Checking `machine` and `action` narrows the other fields. */
export type AccessRequest<Ms extends MachinesByName, User> = {
  [K in keyof Ms & string]: Subject<K, User> & {
    /**
     * Reads the instance's full state; undefined if it does not exist. When a `read` is authorized,
     * this returns the state that the client is about to receive.
     */
    readonly find: () => Promise<SnapshotFrom<Ms[K]> | undefined>;
  } & (
      | { readonly action: 'read'; readonly event?: undefined; readonly input?: undefined }
      | {
          readonly action: 'send';
          readonly event: EventFromLogic<Ms[K]>;
          readonly input?: undefined;
        }
      | { readonly action: 'start'; readonly event?: undefined; readonly input: InputFrom<Ms[K]> }
    );
}[keyof Ms & string];

export type ViewRequest<Ms extends MachinesByName, User> = {
  [K in keyof Ms & string]: Subject<K, User> & { readonly snapshot: SnapshotFrom<Ms[K]> };
}[keyof Ms & string];

export type EmittedRequest<Ms extends MachinesByName, User> = {
  [K in keyof Ms & string]: Subject<K, User> & { readonly event: EmittedFrom<Ms[K]> };
}[keyof Ms & string];

/** The parts of a snapshot that a client may see. They must be serializable, like a context. */
export interface View {
  readonly context?: unknown;
  readonly output?: unknown;
}

/** The functions through which an app grants access. Everything is denied by default. */
export interface AccessRules<Ms extends MachinesByName, User> {
  /**
   * Returns the user of a request, for example from a cookie. If it returns undefined or null, the
   * request is rejected. The user must be an id, have an `id`, or be `true` if it is anonymous.
   * Idempotency keys and the limit on open requests apply per id. An id is a primitive or an object
   * with `toString`, and the field `id` may also be plain data.
   */
  readonly identify?: (
    request: WebRequest,
  ) => User | undefined | null | PromiseLike<User | undefined | null>;
  /**
   * Allows an action by returning `true`. Events and input come from the client unchecked, whatever
   * their declared types. If an allowed event finds no instance, the handler also asks for `start`
   * without an input, and the event creates the instance only if that is allowed. Default:
   * everything is refused.
   */
  readonly authorize?: (request: AccessRequest<Ms, User>) => boolean | PromiseLike<boolean>;
  /**
   * Selects the context and output that a reader sees. By default, readers see only the state
   * value, tags and status.
   */
  readonly view?: (request: ViewRequest<Ms, User>) => View | undefined;
  /** Returns an emitted event as a reader sees it, or undefined to hide it. Default: all hidden. */
  readonly emitted?: (request: EmittedRequest<Ms, User>) => EventObject | undefined;
  /**
   * Returns the message that a client sees when a machine rejects an event or an instance fails.
   * `error` is the rejection or the failure, whose name and data stay on the server. Default: a
   * message without details.
   */
  readonly explain?: (
    request: Subject<keyof Ms & string, User> & {
      readonly message: string;
      readonly error?: Error & Pick<RaftError, 'origin' | 'reason'>;
    },
  ) => string | undefined;
}

export type Action =
  | { readonly action: 'read' }
  | { readonly action: 'send'; readonly event: EventObject }
  | { readonly action: 'start'; readonly input: unknown };

type FindSnapshot = () => Promise<AnyMachineSnapshot | undefined>;

export class InstanceAccess {
  readonly #rules: AccessRules<any, unknown>;
  readonly #subject: Subject<string, unknown>;
  readonly #find: FindSnapshot;

  constructor(
    rules: AccessRules<any, unknown>,
    user: unknown,
    { machine, key }: Address,
    find: FindSnapshot,
  ) {
    this.#rules = rules;
    this.#subject = { user, machine, key };
    this.#find = find;
  }

  /** Throws RAFT_FORBIDDEN unless the app allows the action in the instance's current state. */
  async assertAllowed(action: Action): Promise<void> {
    if (!(await this.#allows(action, this.#find))) throw this.refusal(action);
  }

  /** Whether an event of the user may create the instance. */
  mayCreate(): Promise<boolean> {
    return this.#allows({ action: 'start', input: undefined }, this.#find);
  }

  /**
   * Whether the user may see all these states. If the app's decision depends on the state, each
   * state is authorized separately. A client chooses its own cursor, so it could otherwise read
   * states from a time when it had no access, or from a removed instance with the same key.
   */
  async mayRead(snapshots: readonly (AnyMachineSnapshot | undefined)[]): Promise<boolean> {
    for (const snapshot of snapshots) {
      let dependsOnState = false;
      const find = async () => {
        dependsOnState = true;
        return snapshot;
      };
      if (!(await this.#allows({ action: 'read' }, find))) return false;
      if (!dependsOnState) break;
    }
    return true;
  }

  refusal(action: Action): RejectedRequest {
    const { machine, key } = this.#subject;
    const verb = action.action === 'send' ? `send ${action.event.type} to` : action.action;
    const hint = this.#rules.authorize === undefined ? ': the handler has no authorize option' : '';
    return new RejectedRequest('RAFT_FORBIDDEN', `not allowed to ${verb} ${machine}/${key}${hint}`);
  }

  async #allows(action: Action, find: FindSnapshot): Promise<boolean> {
    const request = { ...this.#subject, ...action, find };
    const decision: unknown = await this.#rules.authorize?.(request as never);
    return decision === true;
  }

  visibleState(snapshot: AnyMachineSnapshot): VisibleState {
    const view = this.#rules.view?.({ ...this.#subject, snapshot } as never);
    assertView(view, snapshot);
    const { context = {}, output } = view ?? {};
    const { status, value, tags, error } = snapshot;
    return withoutBuffers({
      status,
      value: value as VisibleState['value'],
      tags: [...tags],
      context: pack(context, 'the context from view()', clientExtension),
      ...(output === undefined
        ? {}
        : { output: pack(output, 'the output from view()', clientExtension) }),
      ...(status === 'error'
        ? { error: this.explain(Object(error) as Error, 'has failed', true).message }
        : {}),
    });
  }

  visibleEvents(events: readonly EventObject[]): Packed[] {
    return events.flatMap((event) => {
      const visible = this.#rules.emitted?.({ ...this.#subject, event } as never);
      if (visible === undefined) return [];
      if (typeof visible?.type === 'string')
        return [withoutBuffers(pack(visible, 'the event from emitted()'))];
      throw new TypeError('emitted() must return an event or undefined, and must not be async');
    });
  }

  /** Whether the user may read the instance at present. False if that cannot be decided. */
  isReader(): Promise<boolean> {
    return this.#allows({ action: 'read' }, this.#find).catch(() => false);
  }

  /**
   * Returns what the client sees of an error. Its reason tells about the instance's status, so only
   * a reader gets it and its remedy, or a user to whom the app explains the error.
   */
  explain(
    error: Error & ReasonFields,
    fallback: string,
    isReader: boolean,
    remedy = error.reason && remedies[error.reason],
  ): ReasonFields & { readonly message: string } {
    const { machine, key } = this.#subject;
    const message = this.#rules.explain?.({ ...this.#subject, message: error.message, error });
    if (typeof message === 'string') return { message, ...reasonFieldsOf(error) };
    // The issues concern only what the sender has sent.
    if (error.issues !== undefined) return { message: error.message, ...reasonFieldsOf(error) };
    const summary = `${machine}/${key} ${fallback}`;
    if (!isReader && !senderReasons.has(error.reason)) return { message: summary };
    return { message: remedy ? `${summary}: ${remedy}` : summary, ...reasonFieldsOf(error) };
  }
}

/** The reasons that every sender gets: they concern its own id, or say what `handled` would. */
const senderReasons: ReadonlySet<ReasonFields['reason']> = new Set(['unhandled', 'idReused']);

const remedies: Partial<Record<RejectionReason, string>> = {
  missing: 'the instance does not exist; call start() first',
  ended: 'the instance has ended; use another key',
  unhandled:
    'no transition takes it at present; send it again later, or pass rejectUnhandled: false',
  idReused:
    'its id was used for another event; give each event its own id, and repeat it unchanged',
};

/** Serializes child actors as just their id, and errors as just their name, message and code. */
const clientExtension: Extension = {
  pack(value): Packed | undefined {
    if (value instanceof Error) return packError(value);
    return 'getSnapshot' in value && 'id' in value ? { id: String(value.id) } : undefined;
  },
  unpack: () => undefined,
};

/** Throws if the app's `view` function returned a bare context or a promise by mistake. */
function assertView(view: unknown, snapshot: AnyMachineSnapshot): void {
  if (view === undefined || view === snapshot) return;
  const isObject = typeof view === 'object' && view !== null && !('then' in view);
  if (isObject && Object.keys(view).every((name) => ['context', 'output'].includes(name))) return;
  throw new TypeError('view() must return { context, output } or undefined, and must not be async');
}
