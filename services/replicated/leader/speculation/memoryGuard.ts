/**
 * Admission control for `maxmemory`. The leader decides inside a step, so the log records a refusal
 * like any other result, and the servers may have different limits.
 *
 * Histories give way first, so their memory counts as free. Accepted work must
 * end to free memory, but may need more of it first. So there are three stages:
 *
 * 1. Above the limit, clients cannot create instances, or add data to one that stays in its state.
 *    An id counts as data. A machine that can end still takes small events, since it may need
 *    them to end.
 * 2. Accepted work goes on in a reserve of a quarter.
 * 3. Beyond the reserve, steps that add data and attempts of activities must borrow from a further
 *    quarter (`memoryLoans.ts`), or wait.
 *
 * The outcome of an activity is never refused, because the activity would have to run again.
 */

import type { Clock } from '../../../../actors/time/clock.js';
import { limits } from '../../model/limits.js';
import { pack } from '../../model/packing/pack.js';
import { parseState } from '../../model/packing/packedState.js';
import {
  areIdsFull,
  exceedsIdShare,
  overdraftFraction,
  workflowOverdraftFraction,
} from '../../model/state/ids/idExpiry.js';
import { bytesPerReceipt } from '../../model/state/ids/receiptQueue.js';
import { type Activity, type Message, parseAddress } from '../../model/state/instance.js';
import { bytesOf, bytesPerCharacter } from '../../model/state/instanceBytes.js';
import { labelOfInstance } from '../../model/state/instanceIndex.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import {
  describeUsage,
  type GroupMemory,
  isHeapShort,
  reserveFraction,
} from '../../model/state/memoryBudget.js';
import { copyWith, textIn } from '../../model/state/patchedText.js';
import { headOf } from '../../model/state/stateText.js';
import type { Draft, DraftBase } from '../../model/stepResult.js';
import type { LinkWait } from '../../model/systemCommand.js';
import type { MachineCode } from '../../step/machineCode.js';
import { isMessageEvent } from '../../step/messages/encodeMessage.js';
import type { MessageEvent } from '../../step/messages/sendToInstance.js';
import { Backpressure } from '../../step/stepRunner.js';
import { canEnd } from '../../step/workflows.js';
import { LinkWaits } from './linkWaits.js';
import { type LoanRequest, MemoryLoans, sizeOf } from './memoryLoans.js';

/** The growth with which an instance or its child may always end. It covers the removal timer. */
const endingBytesMax = 512;
/** The memory of a waiting message besides its event. */
const messageBytes = 200;
/** The share of the limit that is lent even if outcomes of activities have used up all room. */
const lentFractionMin = 1 / 16;

/** At feature level 9, receivers keep rejected messages up to these shares of the limit. */
const keptFractions = { inboxes: 1 / 8, deadLetters: 1 / 16 } as const;

interface StepSource {
  readonly store: InstanceStore;
  readonly isFromClient: boolean;
  readonly message?: Message | undefined;
  readonly code: Pick<MachineCode, 'versionCode'>;
}

/** `outcome` is the end of an activity, and an `Activity` is one that reports progress. */
type StepCause = 'client' | 'timer' | 'message' | 'outcome' | Activity;

export interface GuardHost {
  readonly getMemory: () => GroupMemory | undefined;
  readonly getStore: () => InstanceStore;
  /** Called whenever accepted work must wait. `work` describes it. */
  readonly onWait: (work: string) => void;
}

export class MemoryGuard {
  readonly #host: GuardHost;
  /** Set while the group is beyond its reserve. */
  #loans: MemoryLoans | undefined;
  /** Set while this server leads. */
  #waits: LinkWaits | undefined;
  /** The migrated instances so far, their growth, and the expected growth of the others. */
  #migration = { release: 0, count: 0, bytes: 0, pendingBytes: 0 };

  constructor(host: GuardHost) {
    this.#host = host;
  }

  /** Call it when this server begins to lead. `announce` sends a command to another group. */
  lead(clock: Clock, announce: (wait: LinkWait) => void): void {
    const { getStore } = this.#host;
    const findBlockers = () =>
      this.isBeyondReserve ? this.#loans?.findBlockers(getStore()) : undefined;
    this.#waits = new LinkWaits({ clock, getStore, findBlockers, announce });
  }

  /** Call it after log entries. A step may be interrupted, so it must not set a timer itself. */
  reconcile(): void {
    if (this.#loans !== undefined) this.#waits?.watch();
  }

  onLinkWait(wait: LinkWait): void {
    this.#waits?.receive(wait);
  }

  /** Throws if a step adds data for which the group has no memory. A new instance has no text. */
  assertFits(draft: Draft, base: DraftBase, source: StepSource, hasId = false): void {
    const { store, isFromClient } = source;
    // This also holds without a memory limit, where only the ids have one.
    if (isFromClient && store.receipts.isFull && !this.#fitsFullIds(draft, base, source, hasId))
      store.receipts.reserve();
    const isMigrating = store.upgradedFrom > 0 && store.upgradedFrom < store.machinesVersion;
    const pendingBytes = isFromClient && isMigrating ? this.#migration.pendingBytes : 0;
    const reserveUsed = this.#reserveUsed(store, pendingBytes);
    const isShort = reserveUsed > (isFromClient ? 0 : 1);
    const chargesId =
      isShort && hasId && exceedsIdShare(store.receipts.bytes, this.#host.getMemory()!);
    if (isShort && !this.#admits(draft, base, source, reserveUsed, chargesId)) {
      const ofId = chargesId ? ' or keep a new id for idKeptMs' : '';
      throw this.#refusal(`${draft.address} cannot grow${ofId}`);
    }
    // One entry can start several generations of children, before the outbox shows any of them.
    if (draft.emitted.length > 0) store.uncommittedBytes += sentBytesOf(startsOf(draft));
    const parent = this.#loans && parentOf(draft.address, source);
    if (parent && outputBytesOf(draft) > 0) this.#loans!.onLargeOutput(draft.address, parent);
  }

  /**
   * Throws if there is no memory for a reply that an id would keep. `IdExpiry` refuses new ids from
   * the same point on, but it polls, and large replies would outrun it.
   */
  reserveReply(address: string, json: string, store: InstanceStore): void {
    if (json.length <= limits.signalBytesMax) return;
    if (this.#reserveUsed(store) > overdraftFraction / reserveFraction)
      throw this.#refusal(`no id can keep the reply of ${address}`);
    store.uncommittedBytes += json.length;
  }

  /** Throws if a message that its receiver would only store must stay in the sender's group. */
  assertInboxFits(address: string, store: InstanceStore): void {
    if (this.#reserveUsed(store) <= 0 || !this.#hasBacklog(store)) return;
    const { failure, pause } = store.get(address) ?? {};
    const condition = failure === undefined ? 'paused' : 'failed';
    const work =
      (failure ?? pause) ? `a message for the ${condition} instance` : 'a dead letter for';
    this.#host.onWait(`${work} ${address}`);
    throw this.#refusal(`${address} cannot grow`);
  }

  /** Whether a rejected message is kept at feature level 9, which drops it otherwise. */
  mayKeepIn(queues: keyof typeof keptFractions, { outbox }: InstanceStore): boolean {
    if (this.#host.getMemory() === undefined) return true;
    return (
      bytesPerCharacter * outbox[queues].length < keptFractions[queues] * this.#groupLimitBytes
    );
  }

  /** A migration cannot wait, so clients must leave it the memory that its rest will need. */
  onAdapted(draft: Draft, base: DraftBase, { index }: InstanceStore): void {
    const { release: machinesVersion } = draft;
    if (this.#migration.release !== machinesVersion)
      this.#migration = { release: machinesVersion, count: 0, bytes: 0, pendingBytes: 0 };
    const migration = this.#migration;
    migration.bytes += bytesOf(draft) - bytesOf(base);
    if (++migration.count % 64 !== 0) return;
    const outdated = index.buckets().filter((bucket) => bucket.release !== machinesVersion);
    const count = outdated.reduce((sum, bucket) => sum + bucket.count, 0);
    migration.pendingBytes = Math.max(0, (count * migration.bytes) / migration.count);
  }

  /** Whether attempts of activities need `admitAttempt`. */
  get isBeyondReserve(): boolean {
    return this.#reserveUsed(this.#host.getStore()) > 1;
  }

  /** Returns the instances whose attempts in `lane` go first. */
  preferred(lane: object): Iterable<string> {
    return [...(this.#loans?.preferred(lane) ?? []), ...(this.#waits?.awaitedAddresses ?? [])];
  }

  /** Whether an attempt may start beyond the reserve. */
  admitAttempt(lane: object, address: string, activity: Activity): boolean {
    const store = this.#host.getStore();
    const request = this.#requestFor(lane, address, store);
    this.reconcile();
    if (this.#loans!.admitAttempt(request, activity)) return true;
    this.#host.onWait(`the activity ${activity.source} of ${address}`);
    return false;
  }

  /** Forgets all loans. Call it when this server stops leading. */
  reset(): void {
    this.#waits?.stop();
    this.#waits = undefined;
    this.#forgetLoans();
  }

  /** What takes the most memory, and what an operator can do. */
  get advice(): string {
    const own = this.#host.getMemory()?.own;
    const flag = isHeapShort(own) ? 'max-old-space-size' : 'maxmemory';
    return `${describeUsage(this.#host.getStore(), own)}, or raise --${flag}`;
  }

  #refusal(consequence: string): Backpressure {
    const problem = `a server is above maxmemory, so ${consequence}`;
    return new Backpressure(`${problem} (${this.advice}); try again later`);
  }

  #forgetLoans(): void {
    this.#loans = this.#host.getStore().onChange = undefined;
  }

  /** While the ids are full, a client may add no key, and only the ids that a workflow needs. */
  #fitsFullIds(draft: Draft, base: DraftBase, source: StepSource, hasId: boolean): boolean {
    if (textIn(base) === '') return false;
    if (!hasId || draft.state.status !== 'active') return true;
    // An account that can be closed may never end, so its ids need a bound too.
    const { bytes } = source.store.receipts;
    return (
      machineCanEnd(parseAddress(base.address).machine, source) &&
      !areIdsFull(bytes, this.#host.getMemory(), workflowOverdraftFraction)
    );
  }

  #admits(
    draft: Draft,
    base: DraftBase,
    source: StepSource,
    reserveUsed: number,
    chargesId: boolean,
  ): boolean {
    const [{ store }, { address }] = [source, draft];
    const stored = store.get(address);
    const cause = causeOf(base, stored, source);
    const outputBytes = parentOf(address, source) === undefined ? 0 : outputBytesOf(draft);
    const [sent, fansOut] = [draft.emitted.filter(isMessageEvent), startsOf(draft).length > 1];
    const sentBytes = fansOut || this.#hasBacklog(store) ? sentBytesOf(sent) + outputBytes : 0;
    if (cause === 'outcome') {
      this.#loans?.onSent(address, sentBytes);
      return true;
    }
    if (reserveUsed > 1 && outputBytes > 0 && this.awaitsParent(address, store)) return false;
    const isNew = textIn(base) === '';
    // A draft lacks the link to a parent and the open calls.
    const { parent, calls } = stored ?? {};
    const next = (parent ?? calls) === undefined ? draft : copyWith(draft, { parent, calls });
    const growth = sizeOf(next) - sizeOf(stored ?? base) + (chargesId ? bytesPerReceipt : 0);
    const message = cause === 'message' ? source.message : undefined;
    const isChildOutcome = message?.link?.kind === 'outcome';
    if (isChildOutcome) this.#loans?.onOutcome(address);
    // The step of a message takes one message out of the backlog.
    const backlogGrowth = cause === 'message' && !fansOut ? 0 : sentBytes;
    const isEnding = draft.state.status !== 'active' || (isChildOutcome && sent.length === 0);
    if (!isNew && backlogGrowth === 0 && growth <= (isEnding ? endingBytesMax : 0)) return true;
    const [from, to] = [labelOfInstance(base), labelOfInstance(draft)];
    const { machine } = parseAddress(address);
    if (typeof cause === 'object') {
      const stream = this.#requestFor([machine, cause.source].join(), address, store);
      if (this.#loans!.admitProgress(stream, cause, sentBytes)) return true;
      this.#host.onWait(`the progress of the activity ${cause.source} of ${address}`);
      return false;
    }
    if (cause === 'client') {
      const isSignal =
        sentBytes === 0 && growth <= limits.signalBytesMax && machineCanEnd(machine, source);
      if (isNew || (from === to && !isSignal)) return false;
      if (reserveUsed <= 1) return true;
      // The rest of a migration has the first claim on the memory.
      if (this.#reserveUsed(store) < reserveUsed) return false;
    }
    // Unlike a concatenation, `join` copies the labels, which are slices of whole states.
    const request = this.#requestFor([machine, from, to].join(), address, store, message);
    if (this.#loans!.admitStep(request, next, backlogGrowth)) return true;
    this.#host.onWait(`the step of ${address} to ${JSON.stringify(headOf(textIn(draft)).value)}`);
    return false;
  }

  /**
   * Whether the output of a child instance would join a backlog. Such a child takes no loan, which
   * would block its account for the children of other parents.
   */
  awaitsParent(address: string, store: InstanceStore): boolean {
    const parent = store.get(address)?.parent?.address;
    if (
      parent === undefined ||
      !this.#hasBacklog(store) ||
      this.#takesOutput(parent, address, store)
    )
      return false;
    this.#host.onWait(`the child ${address}, whose parent ${parent} takes no outputs`);
    return true;
  }

  #takesOutput(parent: string, child: string, store: InstanceStore): boolean {
    if (store.isServed(parent)) {
      const { failure, pause } = store.get(parent) ?? {};
      return failure === undefined && pause === undefined;
    }
    const waitingBytes = bytesPerCharacter * store.outbox.outcomeLengthFor(parent);
    return waitingBytes <= limits.smallBacklogBytes || this.#loans?.isFirstFinisher(child) === true;
  }

  #hasBacklog({ backlogBytes }: InstanceStore): boolean {
    return backlogBytes > Math.max(limits.smallBacklogBytes, this.#groupLimitBytes / 16);
  }

  /** Also opens the loans. */
  #requestFor(
    work: unknown,
    address: string,
    store: InstanceStore,
    message?: Message,
  ): LoanRequest {
    const limitBytes = this.#groupLimitBytes;
    const roomBytes = (2 - this.#reserveUsed(store)) * reserveFraction * limitBytes;
    const loans = (this.#loans ??= new MemoryLoans());
    const committed = this.#host.getStore();
    committed.onChange ??= (changed) => loans.settle(changed, committed);
    const freeBytes = Math.max(roomBytes, lentFractionMin * limitBytes - loans.netBytes);
    const waits = this.#waits;
    const awaitedBy = waits?.accountsAwaiting(address, message) ?? [];
    const isUrgent = waits?.isUrgentOutcome(message) === true;
    return { work, address, store, freeBytes, awaitedBy, isUrgent };
  }

  /** Returns the used share of the reserve: 0 up to the limit, and above 1 beyond the reserve. */
  #reserveUsed(store: InstanceStore, pendingBytes = 0): number {
    const memory = this.#host.getMemory();
    const freeBytes = store.freeBytes ?? memory?.leastFreeBytes ?? Number.POSITIVE_INFINITY;
    if (store.isSpeculative) store.freeBytes = freeBytes;
    const excessBytes = store.uncommittedBytes + pendingBytes - freeBytes;
    const share =
      excessBytes <= 0
        ? 0
        : excessBytes / (reserveFraction * Math.max(1, memory!.usedBytes + freeBytes));
    // The reserve covers all debts, if the store shows the steps that have made them.
    if (share <= 1 && this.#loans !== undefined && store.revision > this.#loans.version)
      this.#forgetLoans();
    return share;
  }

  get #groupLimitBytes(): number {
    const { usedBytes, leastFreeBytes, groupCountMax } = this.#host.getMemory()!;
    return Math.max(0, usedBytes + leastFreeBytes) / groupCountMax;
  }
}

/** The base of a step lacks the timer or activity that causes it, or counts one more report. */
function causeOf(base: DraftBase, stored: DraftBase | undefined, source: StepSource): StepCause {
  const { timers, activities } = stored ?? base;
  if (source.isFromClient) return 'client';
  if (base.activities.length < activities.length) return 'outcome';
  if (base.timers.length < timers.length) return 'timer';
  const isReporting = ({ claim }: Activity, n: number): boolean =>
    (claim?.reports ?? 0) > (activities[n]?.claim?.reports ?? 0);
  return base.activities.find(isReporting) ?? 'message';
}

function parentOf(address: string, { store, message }: StepSource): string | undefined {
  const stored = store.get(address);
  if (stored !== undefined) return stored.parent?.address;
  return message?.link?.kind === 'start' ? message.from : undefined;
}

function machineCanEnd(name: string, { code }: StepSource): boolean {
  const root = code.versionCode().machines.get(name)?.chart.machine.root;
  return root !== undefined && canEnd(root);
}

/** Returns the memory of an output as a message. A short one takes less than its instance frees. */
function outputBytesOf(draft: Draft): number {
  if (draft.state.status !== 'done') return 0;
  const { length } = JSON.stringify(parseState(draft.text).output ?? null);
  return length > endingBytesMax ? messageBytes + bytesPerCharacter * length : 0;
}

function startsOf({ emitted }: Draft): MessageEvent[] {
  return emitted.filter(isMessageEvent).filter(({ link }) => link?.kind === 'start');
}

function sentBytesOf(messages: readonly MessageEvent[]): number {
  let bytes = 0;
  for (const { event } of messages)
    bytes += messageBytes + bytesPerCharacter * JSON.stringify(pack(event, 'event') ?? null).length;
  return bytes;
}
