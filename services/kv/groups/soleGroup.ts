/** The fast path for a cluster of one group. */
import type { PortOutcome } from '../redis/commandPort.js';
import { decodeRedirect } from '../store/slots.js';
import type { HostedGroup } from './hostedGroup.js';

type OnOutcome = (outcome: PortOutcome) => void;
type PendingCommand = readonly [command: Uint8Array, done: OnOutcome];

/**
 * Passes commands straight to the group while the cluster has only one. Once there are more, it
 * waits for the commands in flight, and then hands the redirected ones to `fallback`, ahead of all
 * later ones.
 */
export class SingleGroupPath {
  readonly #hosted: readonly HostedGroup[];
  readonly #fallback: (command: Uint8Array, done: OnOutcome) => void;
  #hasOtherGroups = false;
  #inFlightCount = 0;
  #redirected: PendingCommand[] = [];
  #queued: PendingCommand[] = [];

  /** `fallback` receives commands once the cluster has several groups. */
  constructor(
    hosted: readonly HostedGroup[],
    fallback: (command: Uint8Array, done: OnOutcome) => void,
  ) {
    this.#hosted = hosted;
    this.#fallback = fallback;
  }

  /** Whether the cluster has one group, as far as this process knows. */
  get isActive(): boolean {
    if (this.#hasOtherGroups) return false;
    const [group] = this.#hosted;
    this.#hasOtherGroups = this.#hosted.length > 1 || group!.shardStatus().plan.number > 0;
    return !this.#hasOtherGroups;
  }

  execute(command: Uint8Array, done: OnOutcome): void {
    if (!this.isActive) {
      if (this.#inFlightCount === 0) this.#fallback(command, done);
      else this.#queued.push([command, done]);
      return;
    }
    this.#inFlightCount++;
    this.#hosted[0]!.port.execute(command, (outcome) => {
      this.#inFlightCount--;
      if (isRedirect(outcome)) {
        this.#hasOtherGroups = true;
        this.#redirected.push([command, done]);
      } else done(outcome);
      if (this.#inFlightCount === 0 && this.#hasOtherGroups) this.#drainToFallback();
    });
  }

  #drainToFallback(): void {
    const pending = [...this.#redirected.splice(0), ...this.#queued.splice(0)];
    for (const [command, done] of pending) this.#fallback(command, done);
  }
}

/** Whether a group rejected a request because its slots have moved or are migrating. */
export function isRedirect(outcome: PortOutcome): boolean {
  return outcome.type === 'done' && decodeRedirect(outcome.value) !== undefined;
}
