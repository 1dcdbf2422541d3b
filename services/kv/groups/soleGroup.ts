/** The fast path for a cluster of one group. */
import type { PortOutcome } from '../redis/commandPort.js';
import { decodeRedirect } from '../store/slots.js';
import type { HostedGroup } from './hostedGroup.js';

type Done = (outcome: PortOutcome) => void;
type Given = readonly [command: Uint8Array, done: Done];

/**
 * Passes commands straight to the group while the cluster has only one. Once there are more, it
 * waits for the commands in flight, and then hands the redirected ones to `fallback`, ahead of all
 * later ones.
 */
export class SoleGroup {
  readonly #hosted: readonly HostedGroup[];
  readonly #goOn: (command: Uint8Array, done: Done) => void;
  #hasOthers = false;
  #inFlight = 0;
  #refused: Given[] = [];
  #behind: Given[] = [];

  /** `fallback` receives commands once the cluster has several groups. */
  constructor(hosted: readonly HostedGroup[], goOn: (command: Uint8Array, done: Done) => void) {
    this.#hosted = hosted;
    this.#goOn = goOn;
  }

  /** Whether the cluster has one group, as far as this process knows. */
  get isAlone(): boolean {
    if (this.#hasOthers) return false;
    const [group] = this.#hosted;
    this.#hasOthers = this.#hosted.length > 1 || group!.shardStatus().plan.number > 0;
    return !this.#hasOthers;
  }

  execute(command: Uint8Array, done: Done): void {
    if (!this.isAlone) {
      if (this.#inFlight === 0) this.#goOn(command, done);
      else this.#behind.push([command, done]);
      return;
    }
    this.#inFlight++;
    this.#hosted[0]!.port.execute(command, (outcome) => {
      this.#inFlight--;
      if (isRefused(outcome)) {
        this.#hasOthers = true;
        this.#refused.push([command, done]);
      } else done(outcome);
      if (this.#inFlight === 0 && this.#hasOthers) this.#giveBack();
    });
  }

  #giveBack(): void {
    const given = [...this.#refused.splice(0), ...this.#behind.splice(0)];
    for (const [command, done] of given) this.#goOn(command, done);
  }
}

/** Whether a group rejected a request because its slots have moved or are migrating. */
export function isRefused(outcome: PortOutcome): boolean {
  return outcome.type === 'done' && decodeRedirect(outcome.value) !== undefined;
}
