/**
 * The requests of one connection that are not answered yet, in the order of their arrival.
 *
 * Replies leave in that order, whatever the order of the answers. Effects keep it, too, as far as
 * the client can tell. Consecutive reads are in flight together, since they change nothing; a write
 * is asked only once the reads before it are answered. Consecutive writes are in flight together,
 * since the log keeps their order; and a small read behind them joins them there, as an entry that
 * changes nothing, instead of waiting a round trip for them and another one for itself. A long row
 * of reads waits: by itself it costs no disk anything. What the log may answer with a long reply
 * waits until there is room for it, since a log does not wait.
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

/** How many reads in a row join the writes before them. */
const loggedReadsMax = 16;

export class Pipeline {
  readonly #port: CommandPort;
  readonly #onReady: () => void;
  /** The oldest slot that is not written yet, and the newest. */
  #head: Slot | undefined = undefined;
  #tail: Slot | undefined = undefined;
  /** The oldest slot that the port was not asked about. */
  #unasked: Slot | undefined = undefined;
  #inFlight = 0;
  /** Whether what is in flight goes through the log: writes, and reads that have joined them. */
  #isWriting = false;
  /** Whether it is one that nothing may join. */
  #isAlone = false;
  /** How many reads have joined since the last write. */
  #loggedReads = 0;
  #isAsking = false;
  /** A request is lost: what comes after it is neither asked nor answered. */
  #hasLost = false;
  #count = 0;
  #bytes = 0;
  readonly #bytesMax: number;
  /** Reads whose replies are not made, for want of room. */
  #unmade = 0;
  readonly #order = new ReadOrder();
  readonly #window: ReplyWindow;

  /**
   * `onReady` is called when `isReady` may have become true. With `bytesMax` held, long replies are
   * not made before their turn.
   */
  constructor(port: CommandPort, onReady: () => void, bytesMax = Number.POSITIVE_INFINITY) {
    this.#port = port;
    this.#onReady = onReady;
    this.#bytesMax = bytesMax;
    this.#window = new ReplyWindow(bytesMax);
  }

  /** Requests that are not written yet, and their bytes. */
  get count(): number {
    return this.#count;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get isEmpty(): boolean {
    return this.#head === undefined;
  }

  /** Whether the oldest request is answered, or lost. */
  get isReady(): boolean {
    return this.#head !== undefined && (this.#head.reply !== undefined || this.#head.isLost);
  }

  /** Whether the oldest request's outcome is unknown: nothing more may be written. */
  get isLost(): boolean {
    return this.#head?.isLost === true;
  }

  /** A request that is answered already. */
  answer(reply: Reply, form: ReplyForm): void {
    if (this.#hasLost) return;
    this.#append(false, undefined, reply, form);
    if (this.isReady) this.#onReady();
  }

  /** A request for the port. */
  ask(isWrite: boolean, command: Uint8Array, form: ReplyForm, steps?: Steps): void {
    if (this.#hasLost) return;
    const slot = this.#append(isWrite, command, undefined, form);
    slot.steps = steps;
    this.#unasked ??= slot;
    this.#askOn();
  }

  /** Writes the replies that are due, until the writer holds `bytesMax` or more. */
  writeTo(writer: ReplyWriter, bytesMax: number): void {
    let slot = this.#head;
    while (slot?.reply !== undefined && writer.length < bytesMax) {
      if (!slot.isSilent) writer.write(slot.reply, slot.version);
      this.#count--;
      this.#bytes -= slot.size;
      this.#order.written(slot);
      const { next }: Slot = slot;
      // Once the collector takes one for old, it would keep all that come after it.
      slot.next = undefined;
      slot = next;
    }
    this.#head = slot;
    if (slot === undefined) this.#tail = undefined;
    this.#makeReplies();
    this.#askOn();
  }

  /** Forgets what the port was not asked yet, and what came after it. */
  giveUp(): void {
    if (this.#unasked !== undefined) this.#cutBefore(this.#unasked);
  }

  /** Forgets everything. What is in flight takes effect all the same. */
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
   * Gives the port what may go out now. A port that answers at once comes back here through
   * `#settle`.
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

  /** Whether a read saw no older state than those before it; what it overtook is asked again. */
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

  /** The oldest request must always get its reply, or nothing would go on. */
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
      // A read that nobody has answered did nothing, either.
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

  /** Forgets `first` and what follows. */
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
