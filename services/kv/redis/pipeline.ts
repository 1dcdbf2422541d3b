/**
 * The queue of a connection's pending requests. Replies leave in request order, and effects appear
 * to happen in that order too.
 *
 * - Consecutive reads are in flight together. A write waits until earlier reads have completed.
 * - Consecutive writes are in flight together, since the log preserves their order.
 * - A short read behind writes joins them in the log as a no-op entry, which saves a round trip.
 *   A long run of reads waits instead, because plain reads cost no disk writes.
 * - A logged command whose reply may be long waits for capacity before it is submitted, since
 *   the log offers no backpressure.
 */
import { isExclusive, mayBeLogged } from '../store/kvCommand.js';
import type { CommandPort, PortAnswer, PortOutcome } from './commandPort.js';
import { clusterDown } from './errors.js';
import type { ReplyForm, Slot } from './pipelineSlot.js';
import { ReadOrder } from './readOrder.js';
import type { Reply } from './reply.js';
import { mayAnswerLong, ReplyWindow } from './replyWindow.js';
import type { ReplyWriter } from './respReply.js';
import type { Steps } from './session.js';

/** Maximum number of consecutive reads that follow writes through the log. */
const loggedReadsMax = 16;

export class Pipeline {
  readonly #port: CommandPort;
  readonly #onReady: () => void;
  /** The oldest and the newest request whose reply has not been written. */
  #head: Slot | undefined = undefined;
  #tail: Slot | undefined = undefined;
  /** The oldest request that has not been submitted to the port. */
  #unasked: Slot | undefined = undefined;
  #inFlight = 0;
  /** Whether the requests in flight go through the log: writes, and reads that joined them. */
  #isWriting = false;
  /** Whether the request in flight must be the only one. */
  #isAlone = false;
  /** Number of reads submitted since the last write. */
  #loggedReads = 0;
  #isAsking = false;
  /** Set after a write with an unknown outcome. Later requests are dropped. */
  #hasLost = false;
  #count = 0;
  #bytes = 0;
  readonly #bytesMax: number;
  /** Number of reads whose results are deferred by backpressure. */
  #unmade = 0;
  readonly #order = new ReadOrder();
  readonly #window: ReplyWindow;

  /**
   * `onReady` is called when `isReady` may have become true. While the queue holds `bytesMax`
   * bytes, long replies are only produced for the oldest request.
   */
  constructor(port: CommandPort, onReady: () => void, bytesMax = Number.POSITIVE_INFINITY) {
    this.#port = port;
    this.#onReady = onReady;
    this.#bytesMax = bytesMax;
    this.#window = new ReplyWindow(bytesMax);
  }

  /** Number of requests whose replies have not been written. */
  get count(): number {
    return this.#count;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get isEmpty(): boolean {
    return this.#head === undefined;
  }

  /** Whether the oldest request has a reply or an unknown outcome. */
  get isReady(): boolean {
    return this.#head !== undefined && (this.#head.reply !== undefined || this.#head.isLost);
  }

  /** Whether the oldest request has an unknown outcome, so that no more replies may be written. */
  get isLost(): boolean {
    return this.#head?.isLost === true;
  }

  /** Queues a reply that is already known. */
  answer(reply: Reply, form: ReplyForm): void {
    if (this.#hasLost) return;
    this.#append(false, undefined, reply, form);
    if (this.isReady) this.#onReady();
  }

  /** Queues a request for the port. */
  ask(isWrite: boolean, command: Uint8Array, form: ReplyForm, steps?: Steps): void {
    if (this.#hasLost) return;
    const slot = this.#append(isWrite, command, undefined, form);
    slot.steps = steps;
    this.#unasked ??= slot;
    this.#askOn();
  }

  /** Writes ready replies in order, until the writer holds at least `bytesMax` bytes. */
  writeTo(writer: ReplyWriter, bytesMax: number): void {
    let slot = this.#head;
    while (slot?.reply !== undefined && writer.length < bytesMax) {
      if (!slot.isSilent) writer.write(slot.reply, slot.version);
      this.#count--;
      this.#bytes -= slot.size;
      this.#order.written(slot);
      const { next }: Slot = slot;
      // Unlink, so that a node in the old generation does not keep its successors alive.
      slot.next = undefined;
      slot = next;
    }
    this.#head = slot;
    if (slot === undefined) this.#tail = undefined;
    this.#makeReplies();
    this.#askOn();
  }

  /** Drops the first request not yet submitted to the port, and all requests after it. */
  giveUp(): void {
    if (this.#unasked !== undefined) this.#cutBefore(this.#unasked);
  }

  /** Drops all requests. Those in flight still take effect. */
  clear(): void {
    this.#head = undefined;
    this.#tail = undefined;
    this.#unasked = undefined;
    this.#count = 0;
    this.#bytes = 0;
    this.#unmade = 0;
  }

  #append(
    isWrite: boolean,
    command: Uint8Array | undefined,
    reply: Reply | undefined,
    form: ReplyForm,
  ): Slot {
    const slot: Slot = {
      isWrite,
      command,
      query: undefined,
      place: this.#order.nextPlace(),
      index: 0,
      log: undefined,
      reply,
      isLost: false,
      make: undefined,
      mayBeLong: false,
      size: (command ?? reply)!.length,
      version: form.protocol,
      isSilent: form.isSilent,
      steps: undefined,
      next: undefined,
    };
    if (this.#tail === undefined) this.#head = slot;
    else this.#tail.next = slot;
    this.#tail = slot;
    this.#count++;
    this.#bytes += slot.size;
    return slot;
  }

  /**
   * Submits queued requests until one has to wait. A synchronous port re-enters through `#settle`.
   */
  #askOn(): void {
    if (this.#isAsking) return;
    this.#isAsking = true;
    while (this.#unasked !== undefined) {
      const slot: Slot = this.#unasked;
      const { command } = slot;
      if (command !== undefined && this.#mustWait(slot, command)) break;
      this.#unasked = slot.next;
      if (command !== undefined) this.#give(slot, command);
    }
    this.#isAsking = false;
  }

  #mustWait(slot: Slot, command: Uint8Array): boolean {
    const { isWrite } = slot;
    const isLogged = isWrite || (this.#isWriting && this.#inFlight > 0);
    if (isLogged && mayAnswerLong(command) && !(this.#window.isOpen && this.#hasRoomFor(slot)))
      return true;
    if (this.#inFlight === 0) return false;
    if (this.#isAlone || isExclusive(command)) return true;
    if (isWrite === this.#isWriting) return false;
    return isWrite || this.#loggedReads >= loggedReadsMax || !mayBeLogged(command);
  }

  #give(slot: Slot, command: Uint8Array): void {
    slot.command = undefined;
    this.#isAlone = isExclusive(command);
    this.#isWriting = slot.isWrite || (this.#isWriting && this.#inFlight > 0);
    this.#loggedReads = slot.isWrite ? 0 : this.#loggedReads + 1;
    this.#inFlight++;
    slot.steps?.before?.();
    if (!this.#isWriting) return this.#look(slot, command);
    slot.mayBeLong = mayAnswerLong(command);
    if (slot.mayBeLong) this.#window.asked();
    this.#port.execute(command, (outcome) => this.#settle(slot, outcome));
  }

  #look(slot: Slot, query: Uint8Array): void {
    if (slot.steps === undefined) slot.query = query;
    const done = (outcome: PortOutcome) => {
      const isFit = outcome.type !== 'done' || this.#isInOrder(slot, outcome);
      if (isFit) this.#settle(slot, outcome);
      else this.#look(slot, query);
    };
    this.#port.query(query, done, (make) => this.#whenRoom(slot, make));
  }

  /**
   * Whether a read saw a state at least as new as earlier reads did. Later reads that saw an older
   * state are retried.
   */
  #isInOrder(slot: Slot, { index, log, hasMoved }: PortAnswer): boolean {
    slot.index = index;
    slot.log = log;
    const how = this.#order.place(slot, this.#head);
    if (how === 'older' && slot.query !== undefined) return false;
    if (how === 'inOrder' && hasMoved !== true) return true;
    for (let after = slot.next; after !== undefined; after = after.next) {
      const isOlder = after.log === log ? after.index < index : hasMoved === true;
      if (isOlder) this.#refresh(after);
    }
    return true;
  }

  #refresh(slot: Slot): void {
    const { reply, query } = slot;
    if (reply === undefined || query === undefined) return;
    slot.reply = undefined;
    slot.size -= reply.length;
    this.#bytes -= reply.length;
    this.#inFlight++;
    this.#look(slot, query);
  }

  /** The oldest request is exempt from the limit, or the pipeline would deadlock. */
  #hasRoomFor(slot: Slot): boolean {
    return slot === this.#head || this.#bytes < this.#bytesMax;
  }

  #whenRoom(slot: Slot, make: () => void): void {
    if (this.#hasRoomFor(slot)) return make();
    slot.make = make;
    this.#unmade++;
  }

  #makeReplies(): void {
    let slot = this.#head;
    while (slot !== undefined && this.#unmade > 0 && this.#hasRoomFor(slot)) {
      const { make }: Slot = slot;
      if (make !== undefined) {
        slot.make = undefined;
        this.#unmade--;
        make();
      }
      slot = slot.next;
    }
  }

  #settle(slot: Slot, outcome: PortOutcome): void {
    this.#inFlight--;
    if (outcome.type === 'done') {
      slot.reply = outcome.value;
    } else if (outcome.type === 'notDone' || !slot.isWrite) {
      // A read has no effect, so an unknown outcome is reported as a failure.
      slot.reply = clusterDown(outcome.reason);
    } else {
      slot.isLost = true;
      this.#hasLost = true;
      if (slot.next !== undefined) this.#cutBefore(slot.next);
    }
    if (slot.steps !== undefined && slot.reply !== undefined) {
      slot.reply = slot.steps.after(slot.reply);
    }
    const held = slot.reply?.length ?? 0;
    if (slot.mayBeLong) this.#window.answered(held);
    slot.size += held;
    this.#bytes += held;
    if (slot === this.#head) this.#onReady();
    if (this.#inFlight === 0 || slot.mayBeLong) this.#askOn();
  }

  /** Drops `first` and all requests after it. */
  #cutBefore(first: Slot): void {
    this.#unasked = undefined;
    let last: Slot | undefined;
    for (let slot = this.#head; slot !== undefined && slot !== first; slot = slot.next) last = slot;
    if (last === undefined) {
      this.clear();
    } else {
      last.next = undefined;
      this.#tail = last;
    }
  }
}
