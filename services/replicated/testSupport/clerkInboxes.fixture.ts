/**
 * Extends `ClerkModel` with the messages from feature level 8 on: one inbox for paused and failed
 * instances, late outputs, dead letters, and the precedence of a call's own messages.
 *
 * It does not model the messages that wait while a log switches from a level below 8.
 */
import { messageLimits } from '../model/state/outbox.js';
import {
  type Clerk,
  ClerkModel,
  isNotice,
  isSamePair,
  type Letter,
  noOrder,
  orDenial,
  remoteKey,
} from './clerkModel.fixture.js';

export class ClerkInboxes extends ClerkModel {
  deadLetters: Letter[] = [];
  /** The number of dropped messages by reason. */
  readonly dropped: Record<string, number> = {};
  /** The messages that the calls of the current entry have left to its end. */
  readonly #deferred: Letter[] = [];

  override deliver(letter: Letter): boolean {
    if (this.rules < 8) return super.deliver(letter);
    const { to, kind, hasThrown, isDead, isDeclined, isKept } = letter;
    if (this.clerks.get(to)?.isCatchingUp) this.catchUp(to);
    const { inbox, isCatchingUp, failure } = this.clerks.get(to) ?? {};
    if (kind === 'wakeUp') return !isCatchingUp;
    const comesBack = isDeclined && !isKept && !isDead;
    if (comesBack && (hasThrown || failure !== letter.failure))
      this.deadLetters.push({ ...letter, isDead: true });
    else if (comesBack) this.#park({ ...letter, isKept: true });
    else if (inbox && kind !== 'start') this.#park(letter);
    else return super.deliver(letter);
    return true;
  }

  /** Ends a pause, and merges the inbox with the timers. */
  catchUp(key: string): void {
    const { inbox: _, isCatchingUp, ...clerk } = this.clerks.get(key)!;
    this.clerks.set(key, clerk);
    for (const [position, letter] of this.parked.filter(({ to }) => to === key).entries()) {
      if ((position > 0 && this.isSpent) || orDenial(() => this.fireOwn(key, letter.heldMs))) break;
      if (this.clerks.get(key)!.failure || !this.deliver(letter)) break;
      this.parked = this.parked.filter((it) => it !== letter);
    }
    if (!this.parked.some(({ to }) => to === key)) orDenial(() => this.fireOwn(key, this.nowMs));
    else if (!this.clerks.get(key)!.failure) {
      this.pause(key, [], true);
      if (!isCatchingUp) this.sent.push({ from: key, to: key, kind: 'wakeUp', order: noOrder });
    }
  }

  pause(key: string, inbox: Clerk['inbox'], isCatchingUp = false): void {
    const clerk = Object.assign(this.clerks.get(key)!, { inbox, isCatchingUp });
    if (clerk.task && !clerk.failure) clerk.task.claim = undefined;
  }

  override forget(key: string, hasExpired = false): void {
    const clerk = this.clerks.get(key);
    super.forget(key);
    if (this.rules < 10)
      this.dropDeadLetters(key, clerk?.status === 'done' ? 'expired' : 'discarded');
    else if (!hasExpired) this.dropDeadLetters(key, 'discarded');
  }

  deadLettersOf(key: string): Letter[] {
    return this.deadLetters.filter(({ to }) => to === key);
  }

  dropDeadLetters(key: string, reason: string): void {
    this.#countDropped(reason, this.deadLettersOf(key).length);
    this.deadLetters = this.deadLetters.filter(({ to }) => to !== key);
  }

  /** Returns the outcome, followed by the number of the dead letters that it has not reached. */
  redeliver(key: string): string {
    const letters = this.deadLettersOf(key);
    let count = 0;
    for (const letter of letters) {
      const { status = 'active', failure } = this.clerks.get(key) ?? {};
      if (status !== 'active' || failure || (count > 0 && this.isSpent)) break;
      if (!this.deliver(letter)) break;
      this.deadLetters = this.deadLetters.filter((it) => it !== letter);
      count++;
    }
    return this.deadLettersOf(key).length > 0 ? `rejected${letters.length - count || ''}` : 'done';
  }

  /** Delivers a call's own messages. Returns whether they have used up a budget. */
  finishCall(key: string | undefined): boolean {
    if (this.rules < 9 || key === undefined) return false;
    const wasSpent = this.isSpent;
    this.isSpent = false;
    for (let [depth, count] = [1, 0]; this.sent.length > 0; depth++) {
      for (const { heldMs: _, ...letter } of this.sent.splice(0)) {
        const isTried =
          (depth > 1 || letter.from === key) &&
          this.#canGoFirst(letter) &&
          count++ < messageLimits.ownMessagesMax;
        if (!isTried || !this.deliver(letter)) this.#deferred.push(letter);
      }
    }
    const { isSpent } = this;
    this.isSpent = wasSpent;
    return isSpent;
  }

  override finishEntry(): void {
    this.sent = [...this.#deferred.splice(0), ...this.sent];
    super.finishEntry();
  }

  protected override reject(letter: Letter, reason: string, hasThrown = false): void {
    const { heldMs: _, isKept, ...original } = letter;
    const keepsAll = this.rules >= 10;
    const isIgnored = keepsAll ? reason !== 'failed' : isKept && reason === 'unhandled';
    const { failure } = this.clerks.get(letter.to) ?? {};
    const declined = { ...original, hasThrown: isIgnored || hasThrown, isDeclined: true, failure };
    const mayBeKept = this.rules >= 9 && (isIgnored || ['failed', 'threw'].includes(reason));
    if (letter.isDead || (!keepsAll && isIgnored && letter.kind !== 'insist'))
      this.deadLetters.push({ ...original, isDead: true });
    else this.bounce(letter, reason, mayBeKept ? declined : undefined);
  }

  protected override deliverNotice(letter: Letter): void {
    const { to, kind, link, isAwaited } = letter;
    if (this.rules < 8 || kind === 'start') return super.deliverNotice(letter);
    const clerk = this.clerks.get(to);
    if (clerk?.failure) return this.#park(letter);
    if (kind === 'bounce') return this.#offerBounce(letter);
    const end = clerk?.[kind === 'cancel' ? 'parent' : 'child'];
    if (clerk?.status === 'active' && end?.link === link) {
      if (kind === 'cancel') clerk.parent = { ...end!, isCancelled: true };
      super.deliverNotice(letter);
    } else if (isAwaited) {
      // Below level 10, the chart notes the tag of the returned `@cancelled`, which has none.
      const order = { type: 'note', tag: this.rules < 10 ? 'final undefined' : 'late' };
      this.#offerBounce({ ...letter, order, reason: 'lateOutput' });
    } else if (kind === 'outcome') this.record(to, 'message');
  }

  protected override unpark(key: string, isRetried = false): void {
    if (this.rules < 8) return super.unpark(key, isRetried);
    if (isRetried) {
      this.parked = this.parked.map((it) => (it.to === key ? { ...it, isRetried } : it));
      return this.catchUp(key);
    }
    for (const letter of this.parked.filter(({ to }) => to === key)) {
      if (isNotice(letter)) this.sent.push({ ...letter, from: key });
      else this.bounce(letter, 'final');
    }
    this.parked = this.parked.filter(({ to }) => to !== key);
  }

  #offerBounce({ to, order, reason, original }: Letter): void {
    const clerk = this.clerks.get(to);
    if (clerk?.status === 'active') return void this.impose(to, clerk, order, 'message');
    if (original?.hasThrown !== false) this.record(to, 'message');
    if (original) this.sent.push(original);
    else this.#countDropped(reason!, 1);
  }

  #canGoFirst(letter: Letter): boolean {
    const { to } = letter;
    if (this.isSpent || to === remoteKey || this.clerks.get(to)?.isCatchingUp) return false;
    return ![...this.outbox, ...this.#deferred].some((it) => isSamePair(it, letter));
  }

  #park(letter: Letter): void {
    this.parked.push({ ...letter, heldMs: this.nowMs });
  }

  #countDropped(reason: string, count: number): void {
    if (this.rules >= 9 && count > 0) this.dropped[reason] = (this.dropped[reason] ?? 0) + count;
  }
}
