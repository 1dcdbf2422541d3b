/**
 * Moves the states of idle instances out of the JavaScript heap, into `textSegments.ts`.
 *
 * A changed instance keeps its string until it leaves a queue of recent changes, so a busy one is
 * rarely encoded. Then the table gets an equal instance whose `text` decodes the bytes on demand.
 * A string that waits in the queue reaches V8's old generation, and leaves a gap there. So once the
 * queue has overflowed, only an instance that has changed shortly before enters it.
 *
 * A patched text (`patchedText.ts`) is outside the heap already. It stays as it is until the
 * overhead of all patched texts exceeds the queue's limit.
 *
 * No replicated state depends on which instances are idle.
 */
import { type Instance, largeStateLengthMin } from './instance.js';
import { patchedOf, textIn } from './patchedText.js';
import { readText, type StoredText, TextSegments } from './textSegments.js';

/** A shorter text stays a string, which takes no more memory than the reference to a segment. */
export const idleLengthMin = 128;
export const recentLengthMax = 16 * 1024 * 1024;
const recentCountMax = 10_000;

export class IdleInstance implements Instance {
  readonly address: string;
  readonly version: number;
  readonly timers: Instance['timers'];
  readonly activities: Instance['activities'];
  readonly release: number;
  readonly digest: Instance['digest'];
  readonly layout: string | undefined;
  declare readonly text: string;
  readonly #stored: StoredText;
  readonly #label: string;

  /** An own property, because `{ ...instance }` would omit a getter of the prototype. */
  static readonly #textProperty: PropertyDescriptor = {
    enumerable: true,
    get(this: IdleInstance): string {
      return readText(this.#stored);
    },
  };

  constructor(instance: Instance, stored: StoredText, label: string) {
    const { failure, reason, pause, parent, calls } = instance;
    this.address = instance.address;
    this.version = instance.version;
    this.timers = instance.timers;
    this.activities = instance.activities;
    this.release = instance.release;
    this.digest = instance.digest;
    this.layout = instance.layout;
    this.#stored = stored;
    this.#label = label;
    Object.defineProperty(this, 'text', IdleInstance.#textProperty);
    if (failure !== undefined || pause !== undefined)
      Object.assign(this, { failure, reason, pause });
    if (parent !== undefined) Object.assign(this, { parent });
    if (calls !== undefined) Object.assign(this, { calls });
  }

  get stored(): StoredText {
    return this.#stored;
  }

  /** The result of `labelOf` for the text. */
  get label(): string {
    return this.#label;
  }
}

export interface IdleHost {
  get(address: string): Instance | undefined;
  /** Replaces an instance with an equal one. */
  substitute(instance: Instance): void;
  /** Returns a label that equal states share, and that keeps no text in memory. */
  sharedLabelOf(instance: Instance): string;
  /** Whether a snapshot may keep replaced instances for long. */
  isFrozen(): boolean;
}

export class IdleInstances {
  /** The total length of the texts that may wait in the queue, and the overhead of patched ones. */
  lengthMax = recentLengthMax;
  readonly #host: IdleHost;
  readonly #segments = new TextSegments();
  /** The addresses in the order in which they got a long string. Some may have lost it since. */
  #queue: string[] = [];
  #head = 0;
  #recentLength = 0;
  /** The overhead that is counted for each patched text, by address, oldest first. */
  readonly #overheads = new Map<string, number>();
  #overheadBytes = 0;
  #patchedBytes = 0;

  constructor(host: IdleHost) {
    this.#host = host;
  }

  /** The memory of all long texts. A character that waits in the queue counts as one byte. */
  get bytes(): number {
    return this.#segments.liveBytes + this.#recentLength + this.#patchedBytes + this.#overheadBytes;
  }

  /** The part of `bytes` that patched texts keep on the heap, at most. */
  get heapBytes(): number {
    return this.#overheadBytes;
  }

  /** Call it after each change of the table and its indexes. */
  change(before: Instance | undefined, after: Instance | undefined): void {
    if (before instanceof IdleInstance)
      this.#segments.release(before.stored, this.#host.isFrozen());
    this.#countPatched(before, after);
    const lengthBefore = recentLengthOf(before);
    const lengthAfter = recentLengthOf(after);
    this.#recentLength += lengthAfter - lengthBefore;
    if (lengthBefore === 0 && lengthAfter > 0) {
      if (this.#skipsQueue(before, after!)) this.#makeIdle(after);
      else this.#queue.push(after!.address);
    }
    while (this.#recentLength > this.lengthMax || this.#queue.length - this.#head > recentCountMax)
      this.#makeIdle(this.#host.get(this.#queue[this.#head++]!));
    if (this.#overheadBytes > this.lengthMax) this.#shedPatched();
    if (this.#head < recentCountMax) return;
    this.#queue = this.#queue.slice(this.#head);
    this.#head = 0;
  }

  #countPatched(before: Instance | undefined, after: Instance | undefined): void {
    const [old, next] = [patchedOf(before), patchedOf(after)];
    if (old === undefined && next === undefined) return;
    const { address } = (before ?? after)!;
    const overhead = next?.overheadBytes ?? 0;
    this.#patchedBytes += (next?.byteLength ?? 0) - (old?.byteLength ?? 0);
    this.#overheadBytes += overhead - (this.#overheads.get(address) ?? 0);
    if (next === undefined) this.#overheads.delete(address);
    else this.#overheads.set(address, overhead);
  }

  /** Makes several instances idle, because finding the first entry of a map takes long. */
  #shedPatched(): void {
    const bytesMax = this.#overheadBytes - this.lengthMax / 256;
    for (const address of this.#overheads.keys()) {
      if (this.#overheadBytes <= bytesMax && this.#overheadBytes <= this.lengthMax) return;
      const instance = this.#host.get(address)!;
      this.#countPatched(instance, undefined);
      this.#moveToSegments(instance);
    }
  }

  #skipsQueue(
    before: Instance | undefined,
    { version: revision, text, activities }: Instance,
  ): boolean {
    // An instance with an activity changes again soon.
    if (activities.length > 0) return false;
    if (this.#segments.liveBytes === 0 || text.length >= largeStateLengthMin) return false;
    return before === undefined || revision - before.version > recentCountMax;
  }

  #makeIdle(instance: Instance | undefined): void {
    if (instance === undefined || recentLengthOf(instance) === 0) return;
    this.#recentLength -= instance.text.length;
    this.#moveToSegments(instance);
  }

  #moveToSegments(instance: Instance): void {
    const stored = this.#segments.add(instance.text);
    this.#host.substitute(new IdleInstance(instance, stored, this.#host.sharedLabelOf(instance)));
  }
}

function recentLengthOf(instance: Instance | undefined): number {
  if (instance === undefined || instance instanceof IdleInstance) return 0;
  const text = textIn(instance);
  return typeof text !== 'string' || text.length < idleLengthMin ? 0 : text.length;
}
