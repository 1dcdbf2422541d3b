/**
 * The way of commands as long as the cluster is one group: they are handed on as they are. It ends
 * when the group is told of others. What it refuses by then because slots have left it is given
 * back, before everything that was asked for later.
 */
import type { PortOutcome } from '../redis/commandPort.js';
import { decodeRedirect } from '../store/slots.js';
import type { HostedGroup } from './hostedGroup.js';

type Done = (outcome: PortOutcome) => void;
type Given = readonly [command: Uint8Array, done: Done];

export class SoleGroup {
  readonly #hosted: readonly HostedGroup[];
  readonly #goOn: (command: Uint8Array, done: Done) => void;
  #hasOthers = false;
  #inFlight = 0;
  #refused: Given[] = [];
  #behind: Given[] = [];

  /** `goOn` is given the commands that are no longer for this one group alone. */
  constructor(hosted: readonly HostedGroup[], goOn: (command: Uint8Array, done: Done) => void) {
    this.#hosted = hosted;
    this.#goOn = goOn;
  }

  /** Whether there is one group, as far as is known here. */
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

/** Whether a group has not done it, since slots are elsewhere, or on their way. */
export function isRefused(outcome: PortOutcome): boolean {
  return outcome.type === 'done' && decodeRedirect(outcome.value) !== undefined;
}
