/** Tracks one blocking command, from its first attempt to its reply. See `waiters.ts` first. */
import type { Cancel, Clock } from '../../../../actors/time/clock.js';
import type { CommandPort, OnOutcome, PortOutcome } from '../../../platform/redis/commandPort.js';
import { firstQueryOpcode } from '../../../platform/redis/protocol/commandEncoding.js';
import { clusterDown, crossSlot, unknownOutcome } from '../../../platform/redis/protocol/errors.js';
import { latin1, latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import { nilArray, type Reply, replyType } from '../../../platform/redis/protocol/reply.js';
import { decodeKeyState, encodeKeyStateQuery } from '../../store/commands/keyState.js';
import type { BlockingRequest } from './blockingRequest.js';

export interface WaiterHost {
  readonly port: CommandPort;
  readonly clock: Clock;
  add(waiter: Waiter): void;
  remove(waiter: Waiter): void;
  /** Rereads the keys of `waiter`, and wakes any clients that can now be served. */
  refresh(waiter: Waiter): void;
}

/** Wraps a callback so that its exceptions close only the waiter's connection. */
type Guard = (callback: OnOutcome) => OnOutcome;

/** The longest delay for one timer, in ms. JavaScript timers overflow at 2^31. */
const timerMaxMs = 2 ** 30;
/** Input that ends within this many ms of the command counts as a half-close, not a disconnect. */
const halfCloseMs = 250;

const isEmpty = ([type]: Reply): boolean => type === replyType.nil || type === replyType.nilArray;
const hasCode = (reply: Reply, code: RegExp): boolean =>
  reply[0] === replyType.error && code.test(latin1(reply, 1));

export class Waiter {
  readonly request: BlockingRequest;
  /** Whether the first attempt found no element, so that the client is now blocked. */
  hasBlocked = false;
  readonly #host: WaiterHost;
  readonly #guard: Guard;
  readonly #done: (reply: Reply | undefined) => void;
  #state: 'new' | 'attempting' | 'idle' | 'ended' = 'new';
  /** The pending interruption. It ends the wait as soon as no attempt is in flight. */
  #interruption: { readonly reply: Reply | undefined } | undefined;
  #isClientGone = false;
  #startedMs = 0;
  #cancelTimeout: Cancel | undefined;

  /** `done` is called once. If its reply is undefined, the caller must close the connection. */
  constructor(
    request: BlockingRequest,
    host: WaiterHost,
    guard: Guard,
    done: (reply: Reply | undefined) => void,
  ) {
    this.request = request;
    this.#host = host;
    this.#guard = guard;
    this.#done = done;
  }

  get isIdle(): boolean {
    return this.#state === 'idle';
  }

  /** Makes the first attempt to run the command. Later calls do nothing. */
  start(): void {
    if (this.#state !== 'new') return;
    const { timeoutMs, startKeys = [] } = this.request;
    this.#state = 'attempting';
    this.#startedMs = this.#host.clock.monotonicMs();
    this.#host.add(this);
    if (timeoutMs > 0) this.#scheduleTimeout(timeoutMs);
    this.#readStartKeys(startKeys);
  }

  /** Retries the command on a key that now has elements, unless an attempt is in flight. */
  wake(key: string): void {
    if (this.#state !== 'idle') return;
    this.#state = 'attempting';
    this.#submit(this.request.commandFor(key), (outcome) => this.#settle(outcome));
  }

  /** Ends the wait with `reply`, unless an attempt in flight succeeds. */
  interrupt(reply: Reply | undefined): void {
    this.#interruption ??= { reply };
    if (this.#state === 'idle') this.#end(reply);
  }

  /**
   * Handles the end of the client's input. TCP cannot tell a disconnect from a half-close, so the
   * client is assumed to await its reply only if the input ends soon after the command.
   */
  onInputEnd(): void {
    const isRecent = this.#host.clock.monotonicMs() < this.#startedMs + halfCloseMs;
    if (this.#state === 'new' || (isRecent && !this.hasBlocked)) this.interrupt(undefined);
    else this.onClose();
  }

  /** Ends the wait on shutdown. The client gets a reply only if an attempt in flight succeeds. */
  shutDown(): void {
    if (this.#state === 'new') this.#end(undefined);
    else this.interrupt(undefined);
  }

  onClose(): void {
    this.#isClientGone = true;
    this.#end(undefined);
  }

  #scheduleTimeout(delayMs: number): void {
    this.#cancelTimeout = this.#host.clock.schedule(Math.min(delayMs, timerMaxMs), () =>
      delayMs > timerMaxMs ? this.#scheduleTimeout(delayMs - timerMaxMs) : this.interrupt(nilArray),
    );
  }

  #readStartKeys([key, ...others]: readonly string[]): void {
    if (key === undefined) return this.#attemptAll();
    this.#submit(encodeKeyStateQuery(latin1Bytes(key)), (outcome) => {
      if (outcome.type !== 'done' || outcome.value[0] !== replyType.status)
        return this.#settle(outcome);
      this.request.onStart!(key, decodeKeyState(outcome.value));
      this.#readStartKeys(others);
    });
  }

  #attemptAll(): void {
    const { request } = this;
    this.#submit(request.commandFor(), (outcome) => {
      const spansGroups = outcome.type === 'done' && outcome.value === crossSlot;
      if (spansGroups && request.isDivisible) this.#attemptEachKey(0);
      else this.#settle(outcome);
    });
  }

  #attemptEachKey(index: number): void {
    const { keys } = this.request;
    this.#submit(this.request.commandFor(keys[index]), (outcome) => {
      const hasNext = index + 1 < keys.length && !this.#isClientGone;
      if (hasNext && outcome.type === 'done' && isEmpty(outcome.value))
        this.#attemptEachKey(index + 1);
      else this.#settle(outcome);
    });
  }

  #submit(command: Uint8Array, done: OnOutcome): void {
    const { port } = this.#host;
    const onOutcome = this.#guard(done);
    if (command[0]! >= firstQueryOpcode) port.query(command, onOutcome);
    else if (port.executeOnce === undefined) port.execute(command, onOutcome);
    else port.executeOnce(command, onOutcome);
  }

  #settle(outcome: PortOutcome): void {
    if (outcome.type !== 'done' && outcome.error !== undefined) throw outcome.error;
    if (outcome.type === 'unknown' && this.request.command[0]! < firstQueryOpcode)
      return this.#end(unknownOutcome(outcome.reason));
    const reply = outcome.type === 'done' ? outcome.value : clusterDown(outcome.reason);
    if (this.#isClientGone) return this.#putBack(reply);
    const mustWait =
      isEmpty(reply) || (this.hasBlocked && hasCode(reply, /^(TRYAGAIN|CLUSTERDOWN)/u));
    if (!mustWait) return this.#end(this.request.replyOf?.(reply) ?? reply);
    if (this.#interruption !== undefined) return this.#end(this.#interruption.reply);
    this.#state = 'idle';
    this.hasBlocked = true;
    this.#host.refresh(this);
  }

  #putBack(reply: Reply): void {
    const undo = reply[0] === replyType.array ? this.request.undo?.(reply) : undefined;
    if (undo !== undefined) this.#submitUntilApplied(undo);
  }

  #submitUntilApplied([command, ...fallbacks]: readonly Uint8Array[]): void {
    if (command === undefined) return;
    this.#submit(command, (outcome) => {
      if (outcome.type === 'done' && isEmpty(outcome.value)) this.#submitUntilApplied(fallbacks);
    });
  }

  #end(reply: Reply | undefined): void {
    if (this.#state === 'ended') return;
    this.#state = 'ended';
    this.#cancelTimeout?.();
    this.#host.remove(this);
    this.#done(reply);
  }
}
