/**
 * Loses responses between groups, and repeats old commands. A client's session hides most faults of
 * the network, so a move or a recovery would otherwise rarely need a second attempt.
 */
import type { GroupServer } from '../../../sim/groups/simulatedGroups.js';
import { serverRandom } from '../../../sim/random.js';

/** A run has at most this many such faults, so that its work can end. */
const faultsMax = 40;

export class UnreliableLinks {
  readonly #random: ReturnType<typeof serverRandom>;
  #faultCount = 0;

  constructor(seed: number) {
    this.#random = serverRandom(seed, 0);
  }

  /** Returns the server with an `execute` that disturbs every third command, on average. */
  wrap(server: GroupServer): GroupServer {
    const sent: Parameters<GroupServer['execute']>[] = [];
    const execute: GroupServer['execute'] = (...call) => {
      const roll = this.#faultCount < faultsMax ? this.#random.integer(6, 'process') : 2;
      sent.push(call);
      const result = server.execute(...call);
      if (roll > 1) return result;
      this.#faultCount++;
      if (roll === 0) return result.then(loseResponse);
      server.execute(...sent[this.#random.integer(sent.length, 'process')]!).catch(() => {});
      return result;
    };
    return { ...server, execute };
  }
}

function loseResponse(): never {
  throw new Error('the simulator lost the response');
}
