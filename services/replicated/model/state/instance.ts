/**
 * Defines an instance: the state of one machine for one key. Instances are immutable, so a snapshot
 * can refer to them without copying.
 */
import { encoder, transientUtf8Of } from '../../../../actors/wire/utf8.js';
import type {
  ErrorDescription,
  InstanceCondition,
} from '../../../platform/operations/admin/actorAdmin.js';
import type { Packed } from '../packing/pack.js';
import type { Link } from '../packing/packedState.js';
import type { OpenCall } from './openCall.js';
import { type StateText, textIn, withText } from './patchedText.js';

/** A timer that sends a delayed event, or removes a finished instance. */
export interface Timer {
  /** The id that `cancel()` refers to; undefined if the timer cannot be cancelled. */
  readonly id: string | undefined;
  /** The deadline in log time, in ms. */
  readonly dueMs: number;
  /** The timer's unique sequence number, from a counter that timers and activities share. */
  readonly number: number;
  /** The event to send; undefined for the timer that removes a final instance. */
  readonly event: Packed | undefined;
  /** The number of the actor that armed the timer, within the instance. Absent for the root. */
  readonly actor?: number | undefined;
  /** The number of the actor that receives the event. Absent for the root. */
  readonly to?: number | undefined;
  /** The version of the machines that has made the event. Default: that of the instance. */
  readonly from?: number | undefined;
  /** When the timer was set, in ms of log time. Stored only for an `after` with a named delay. */
  readonly armedMs?: number;
  /** If the timer's deadline has moved: the `number` that the timer had at first. */
  readonly firstNumber?: number;
  /** Set by backpressure: the log time before which the timer is not tried again, in ms. */
  readonly heldUntilMs?: number;
  /** The digest of a long `event`; see {@link payloadDigestOf}. */
  readonly payloadDigest?: string;
}

/** Returns the number by which an open call knows a timer, wherever its deadline moves. */
export function firstNumberOf({ firstNumber, number }: Timer): number {
  return firstNumber ?? number;
}

/** A side effect that an instance has invoked and the leader runs. */
export interface Activity {
  readonly id: string;
  readonly source: string;
  readonly input?: Packed;
  /**
   * The number of the activity's actor. Unlike `id`, it is unique in the instance. Absent under
   * versions 1 and 2 of the step semantics.
   */
  readonly actor?: number;
  /** The activity's unique sequence number, from a counter that timers and activities share. */
  readonly number: number;
  /**
   * Set once a leader has claimed the activity: that leader's term, its fencing token, and how many
   * of the activity's events have been applied. A claim for a `worker` outlives its term.
   */
  readonly claim?: {
    readonly term: number;
    readonly token: number;
    readonly reports?: number;
    readonly worker?: string;
    /** Set if the worker is a server, which began the attempt as the leader. */
    readonly isServer?: true;
    /** Set until the worker accepts the claim. `attempt` does not include an offer. */
    readonly isOffer?: true;
    /** The length of the worker's lease, for a leader that has seen none of its heartbeats. */
    readonly leaseMs?: number;
    /** The function that the worker must run; see `codeIdentity.ts`. */
    readonly key?: string;
    /** Set if the activity has a rate limit. It needs feature level 9. */
    readonly rate?: RateCharge;
    /** After a migration of payloads: the version that runs the attempt, and its input there. */
    readonly release?: number;
    readonly input?: Packed;
    /**
     * The checkpoint's digest and the count of interruptions when this attempt began. The attempt's
     * first checkpoint sets it. Absent if there were no interruptions.
     */
    readonly began?: { readonly digest: string; readonly interruptions: number };
  };
  /** What an attempt has saved for the next one; see `step/progress.ts`. */
  readonly checkpoint?: Checkpoint;
  /** The `traceparent` of the call that has caused the activity; see `model/tracing.ts`. */
  readonly trace?: string;
  /** The idempotency key (`invocationKey.ts`). Below feature level 8, the first claim adds it. */
  readonly uid?: string;
  /** The age of the invocation, which a move or a repair keeps. It needs feature level 10. */
  readonly rank?: string;
  /** Absent until the first claim. */
  readonly attempt?: number;
  /** The number of failed attempts that were retried. */
  readonly failures?: number;
  /** The error of the latest of those attempts, without its stack. It needs feature level 5. */
  readonly lastError?: ErrorDescription;
  /** How many attempts before a `retry` are known to have had no effect. It needs level 10. */
  readonly attemptsWithoutEffect?: number;
  /** Marks the activity that has failed its instance in doubt, until `retry`. It needs level 10. */
  readonly hasFailedInDoubt?: true;
  /** The log time before which the next attempt does not start, in ms. */
  readonly notBeforeMs?: number;
  /** The number of attempts that ended because their leader or their worker was lost. */
  readonly interruptions?: number;
  /** The digest of a long `input`; see {@link payloadDigestOf}. */
  readonly payloadDigest?: string;
}

/** Where the start of an attempt counts, and for how many ms; see `rateLedger.ts`. */
export interface RateCharge {
  readonly bucket: string;
  readonly keptMs: number;
}

export interface Checkpoint {
  readonly value: Packed;
  /** The length and the digest of the value's JSON. They stand for it in the instance's digest. */
  readonly length: number;
  readonly digest: string;
}

export function checkpointOf(value: Packed): Checkpoint {
  const json = JSON.stringify(value);
  return { value, length: json.length, digest: formatDigest(digestOf(json, '')) };
}

/** The data that `retry` needs to resume a failed instance. */
export interface InstanceFailure {
  /** Tells this failure from later ones. It is set when the first message returns to its sender. */
  readonly id?: number;
  /** If `event` is a bounce: what goes back to the receiver if the instance never takes it. */
  readonly declined?: Message;
  /** If the instance failed in an upgrade, the machine version that could not adapt it. */
  readonly refusedBy?: number | undefined;
  /** From feature level 6 on, also the id of the charts that could not adapt it. */
  readonly refusedByCharts?: string | undefined;
  /** Set if that version's migration has timed out. Reads then show the stored state. */
  readonly hasTimedOut?: true | undefined;
  /** The event on which the machine threw; absent if an activity failed. */
  readonly event?: Packed;
  /** The number of the actor that receives `event`. Absent for the root. */
  readonly to?: number | undefined;
  /** The actors that get `event` in turn if `to` does not handle it. */
  readonly fallbacks?: readonly number[] | undefined;
  /** The version of the machines that has made the event. Default: that of the instance. */
  readonly from?: number | undefined;
  /**
   * Set if `event` is the error of a child instance. If the machine still does not handle it,
   * `retry` waits for the child's repair, or sends this message to start it or to ask again.
   */
  readonly onRetry?: 'wait' | Message;
  readonly timers: readonly Timer[];
  /** The activities to restore, including the failed one, which `retry` runs again. */
  readonly activities: readonly Activity[];
}

/** A message between instances; see `outbox.ts`. */
export interface Message {
  /** The addresses of the sender and the receiver. */
  readonly from: string;
  readonly to: string;
  /** The packed event, as JSON. */
  readonly event: string;
  /** Set if the message is a bounce: it tells a sender that its message was rejected. */
  readonly isBounce?: true;
  readonly link?: {
    readonly kind: 'start' | 'event' | 'cancel' | 'ask' | 'outcome';
    readonly id: string;
  };
  /** Set if the message must be returned if its receiver does not exist. */
  readonly create?: false;
  /** Set while the message is in an inbox. Below feature level 8, `from` then equals `to`. */
  readonly isParked?: true;
  /** The log time at which the message has entered an inbox, in ms. */
  readonly atMs?: number;
  /** Set if the message only makes its receiver catch up; see `applying/inbox.ts`. */
  readonly isWakeUp?: true;
  /** Set on a cancellation that ends a child whose chart does not name it. It needs level 10. */
  readonly stops?: true;
  /** Set on the output of a child that has not received `@cancelled`, and on a reply. */
  readonly isAwaited?: true;
  /** Set if the end of a link was parked until a `retry`, which counts for a failure in it too. */
  readonly isRetried?: true;
  /** The child that sent the original message, and its ancestors. Absent for the root. */
  readonly senders?: readonly number[];
  /** Set if the message, or a started child's late output, is not kept. It needs level 10. */
  readonly droppable?: true;
  /** Below feature level 10, a message that no transition takes is ignored unless this is set. */
  readonly returnUnhandled?: true;
  /** The version of the machines that has made the event. Absent below feature level 7. */
  readonly release?: number;
  /** In an outbox: the transitions that the sender's charts have for it; see `handlersOf`. */
  readonly handlers?: string;
  /** The `traceparent` of the call that has caused the message. */
  readonly trace?: string;
  /** Set on a bounce whose message goes back to its receiver unless the sender takes it. */
  readonly original?: Pick<
    Message,
    | 'to'
    | 'link'
    | 'create'
    | 'droppable'
    | 'returnUnhandled'
    | 'error'
    | 'failureId'
    | 'isAccepted'
  >;
  /** Set once the sender has had a bounce of this message, and has not taken it. */
  readonly isDeclined?: true;
  /** Why the receiver has not applied this message. It then arrives as a dead letter. */
  readonly error?: string;
  /** The failure of the receiver because of which the message was offered to its sender. */
  readonly failureId?: number;
  /** Whether the message has passed its schema; see `applying/messageChecks.ts`. */
  readonly isAccepted?: boolean;
  /** Set if the message is in an inbox because its receiver has failed. */
  readonly isKept?: true;
  /** Set with `isParked` while the message is stored as a dead letter. */
  readonly isDeadLetter?: true;
}

/** A message in an inbox. */
export interface HeldMessage extends Message {
  readonly atMs: number;
}

export interface Pause {
  /** When the instance was paused, in ms of log time. */
  readonly atMs: number;
  /** The messages that have arrived below feature level 8. */
  readonly inbox: readonly HeldMessage[];
  /** Set if the pause ends by itself, once the instance has handled its inbox. */
  readonly isCatchingUp?: true;
}

export interface ParentLink extends Link, Pick<Message, 'senders' | 'droppable'> {
  /** Set once the child has received `@cancelled`. */
  readonly isCancelled?: true;
}

export interface Instance {
  /** The address of the instance, in the form `machine/key`. */
  readonly address: string;
  /** The number of this instance's last change, from a counter shared by all instances. */
  readonly version: number;
  /** A `PackedState` as JSON. Reading it may build it (`idleInstances.ts`, `patchedText.ts`). */
  readonly text: string;
  readonly timers: readonly Timer[];
  readonly activities: readonly Activity[];
  /** The data that `retry` needs. Set only while the instance is failed. */
  readonly failure?: InstanceFailure | undefined;
  /** The error that made the instance fail. The digest omits it, as messages vary by JS engine. */
  readonly reason?: Packed | undefined;
  /** Set while the instance is paused; see `applying/inbox.ts`. */
  readonly pause?: Pause | undefined;
  /** Set if another instance has invoked this one. */
  readonly parent?: ParentLink | undefined;
  /** The calls that wait for a reply, if there are any. It needs feature level 10. */
  readonly calls?: readonly OpenCall[] | undefined;
  /** The version of the machines that produced the state. */
  readonly release: number;
  /** The layout of the chart that the instance follows; see `storedCharts.ts`. */
  readonly layout?: string | undefined;
  readonly digest: StateDigest;
}

/** An empty array that all instances without timers or activities share, to save memory. */
export const emptyList: readonly never[] = [];

/** Returns the timers that may fire. */
export function liveTimersOf(instance: Instance | undefined): readonly Timer[] {
  return instance === undefined || instance.pause !== undefined ? emptyList : instance.timers;
}

/** Returns the activities that may run. */
export function liveActivitiesOf(instance: Instance | undefined): readonly Activity[] {
  return instance === undefined || instance.pause !== undefined ? emptyList : instance.activities;
}

export function conditionOf({ failure, pause, activities }: Instance): InstanceCondition {
  if (failure !== undefined) return 'failed';
  if (pause !== undefined) return 'paused';
  return activities.some(hasFailures) ? 'retrying' : 'normal';
}

function hasFailures({ failures }: Activity): boolean {
  return failures !== undefined;
}

/** A 64-bit hash, as two 32-bit halves. Digests of instances are combined by addition. */
export interface StateDigest {
  readonly low: number;
  readonly high: number;
}

export const emptyDigest: StateDigest = { low: 0, high: 0 };

export function addDigests(a: StateDigest, b: StateDigest): StateDigest {
  return { low: (a.low + b.low) | 0, high: (a.high + b.high) | 0 };
}

export function subtractDigests(a: StateDigest, b: StateDigest): StateDigest {
  return { low: (a.low - b.low) | 0, high: (a.high - b.high) | 0 };
}

export function formatDigest({ low, high }: StateDigest): string {
  return hexOf(high) + hexOf(low);
}

const hexBytes = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));

/** A table is many times faster than `toString(16)` of a 32-bit number. */
function hexOf(word: number): string {
  let hex = '';
  for (let shift = 24; shift >= 0; shift -= 8) hex += hexBytes[(word >>> shift) & 0xff]!;
  return hex;
}

/** Returns the log time at which a timer is tried next, in ms. */
export function firesAtMs({ dueMs, heldUntilMs = 0 }: Timer): number {
  return Math.max(dueMs, heldUntilMs);
}

/** A payload whose JSON is longer than this gets a digest of its own. */
const inlinePayloadLengthMax = 200;

/**
 * Returns the field that stands for a long payload (a timer's event or an activity's input) in the
 * digest of its instance. The payload is then hashed once, instead of at each change.
 */
export function payloadDigestOf(payload: Packed | undefined): Pick<Timer, 'payloadDigest'> {
  const json = JSON.stringify(payload ?? null);
  if (json.length <= inlinePayloadLengthMax) return {};
  return { payloadDigest: formatDigest(digestOf(json, '')) };
}

function withoutLongPayloads<T extends Pick<Instance, 'timers' | 'activities'>>(holder: T): T {
  const { timers } = holder;
  const activities = holder.activities.some(hasCheckpoint)
    ? holder.activities.map(withoutCheckpointValue)
    : holder.activities;
  const isShort = !timers.some(hasLongPayload) && !activities.some(hasLongPayload);
  if (isShort && activities === holder.activities) return holder;
  return {
    ...holder,
    timers: timers.map((timer) => (hasLongPayload(timer) ? { ...timer, event: null } : timer)),
    activities: activities.map((item) => (hasLongPayload(item) ? { ...item, input: null } : item)),
  };
}

export function hasCheckpoint({ checkpoint }: Activity): boolean {
  return checkpoint !== undefined;
}

function withoutCheckpointValue(activity: Activity): Activity {
  const { checkpoint } = activity;
  return checkpoint ? { ...activity, checkpoint: { ...checkpoint, value: null } } : activity;
}

function hasLongPayload({ payloadDigest }: Timer | Activity): boolean {
  return payloadDigest !== undefined;
}

/**
 * A class, because V8 allocates the objects of a literal in its old generation once many have lived
 * long (pretenuring). Each would then keep its text on the heap until a full garbage collection.
 */
class PlainInstance implements Instance {
  declare readonly address: string;
  declare readonly version: number;
  declare readonly text: string;
  declare readonly timers: readonly Timer[];
  declare readonly activities: readonly Activity[];
  declare readonly release: number;
  declare readonly digest: StateDigest;
  declare readonly layout?: string;
  declare readonly parent?: ParentLink;
  declare readonly calls?: readonly OpenCall[];
  readonly #textHash: string | undefined;

  static textHashOf(instance: Instance): string | undefined {
    return #textHash in instance ? instance.#textHash : undefined;
  }

  constructor(fields: InstanceFields, digest: StateDigest, textHash?: string) {
    this.#textHash = textHash;
    this.address = fields.address;
    this.version = fields.version;
    if (typeof fields.text === 'string') this.text = fields.text;
    else withText(this, fields.text);
    this.timers = fields.timers;
    this.activities = fields.activities;
    this.release = fields.release;
    this.digest = digest;
    if (fields.layout !== undefined) this.layout = fields.layout;
    if (fields.parent !== undefined) this.parent = fields.parent;
    if (fields.calls !== undefined) this.calls = fields.calls;
  }
}

interface InstanceFields extends Omit<Instance, 'digest' | 'text'> {
  readonly text: StateText;
}

/** Creates an instance. Its digest covers its line in a snapshot, except for `reason`. */
export function createInstance(
  fields: InstanceFields,
  header = serializeHeader(withoutLongPayloads(fields)),
): Instance {
  const { text, failure, reason, pause } = fields;
  const hash = text.slice(-1) === largeMark ? wordHashOf(text) : undefined;
  const instance: Instance = new PlainInstance(
    fields,
    digestOf(header, hash ?? text.toString()),
    hash,
  );
  if (pause !== undefined) return { ...instance, pause, ...(failure && { failure, reason }) };
  return failure === undefined ? instance : { ...instance, failure, reason };
}

/** Returns a hash of the state alone. Unlike the digest, it does not change with a claim. */
export function textHashOf(instance: Instance): string {
  return PlainInstance.textHashOf(instance) ?? wordHashOf(textIn(instance));
}

export function serializeHeader(instance: Omit<Instance, 'digest' | 'text'>): string {
  const {
    address,
    version: revision,
    timers,
    activities,
    failure,
    pause,
    parent,
    calls,
    release: machinesVersion,
    layout,
  } = instance;
  const isOriginal = machinesVersion === 1 && layout === undefined && calls === undefined;
  if (isOriginal && timers.length + activities.length === 0 && !failure && !pause && !parent) {
    return `[${JSON.stringify(address)},${revision}]`;
  }
  // JSON omits the fields that are undefined.
  const metadata = {
    release: machinesVersion === 1 ? undefined : machinesVersion,
    layout,
    timers: timers.length === 0 ? undefined : timers,
    activities: activities.length === 0 ? undefined : activities,
    failure,
    pause,
    parent,
    calls,
  };
  const metadataJson = `,${JSON.stringify(metadata)}`;
  return `[${JSON.stringify(address)},${revision}${metadataJson}]`;
}

/** Builds an instance's address. The machine name must not contain a slash. */
export function addressOf(machine: string, key: string): string {
  return `${machine}/${key}`;
}

export function parseAddress(address: string): { readonly machine: string; readonly key: string } {
  const slash = address.indexOf('/');
  return { machine: address.slice(0, slash), key: address.slice(slash + 1) };
}

export function digestOf(header: string, text: string): StateDigest {
  let low = 0x811c9dc5 | 0;
  let high = 0x41c6ce57;
  for (let round = 0; round < 2; round++) {
    const part = round === 0 ? header : text;
    // The bytes of a long ASCII text are much faster to read than its characters.
    const bytes = part.length > 100 ? transientUtf8Of(part) : undefined;
    const ascii = bytes?.length === part.length ? bytes : undefined;
    for (let index = 0, { length } = part; index < length; index++) {
      const code = ascii === undefined ? part.charCodeAt(index) : ascii[index]!;
      low = Math.imul(low ^ code, 0x01000193);
      high = Math.imul(high ^ code, 0x5bd1e995);
    }
  }
  return { low: mixBits(low), high: mixBits(high ^ low) };
}

/** The length of JSON from which a state is large. */
export const largeStateLengthMin = 16 * 1024;

/** Ends a text whose digest uses {@link wordHashOf}. Earlier releases hash every character. */
const largeMark = ' ';

/** From feature level 6 on, a text of this length gets the mark. */
export const markedLengthMin = 768;

export function withLargeMark(json: string, lengthMin = largeStateLengthMin): string {
  return json.length < lengthMin ? json : json + largeMark;
}

const hashedBytes = new Uint8Array(largeStateLengthMin);
const hashedWords = new DataView(hashedBytes.buffer);

/** Hashes a text's UTF-8 four bytes at a time, which is several times faster than `digestOf`. */
function wordHashOf(text: StateText): string {
  const source = typeof text === 'string' ? text : text.transientUtf8();
  let low = 0x811c9dc5 | 0;
  let high = text.length;
  for (let from = 0; from < source.length;) {
    const { read, written } =
      typeof source === 'string'
        ? encoder.encodeInto(source.slice(from), hashedBytes)
        : copyCharacters(source.subarray(from), hashedBytes);
    hashedBytes.fill(0, written, written + 3);
    for (let offset = 0; offset < written; offset += 4) {
      const word = hashedWords.getInt32(offset, true);
      low = Math.imul(low ^ (low >>> 15) ^ word, 0x21f0aaad);
      high = Math.imul((high ^ (high >>> 13)) + word, 0x5bd1e995);
    }
    from += read;
  }
  return formatDigest({ low, high });
}

/** Like `encodeInto`, for a text that is already UTF-8: copies the whole characters that fit. */
function copyCharacters(utf8: Uint8Array, target: Uint8Array): { read: number; written: number } {
  let end = Math.min(utf8.length, target.length);
  while (end < utf8.length && (utf8[end]! & 0xc0) === 0x80) end--;
  target.set(utf8.subarray(0, end));
  return { read: end, written: end };
}

export function mixBits(half: number): number {
  let x = Math.imul(half ^ (half >>> 16), 0x21f0aaad);
  x = Math.imul(x ^ (x >>> 15), 0x735a2d97);
  return (x ^ (x >>> 15)) | 0;
}

export function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
