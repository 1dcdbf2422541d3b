/**
 * Loses responses between groups, repeats old commands, and lets commands arrive after their
 * timeout. A client's session hides most faults of the network, so a move or a recovery would
 * otherwise rarely need a second attempt.
 */
import type {
  DestinationReport,
  ProbeDestination,
} from '../../../../../services/platform/sharding/shards/moves/destinations.js';
import type { GroupServer } from '../../../../../sim/groups/simulatedGroups.js';
import { SyncPromise } from '../../../../../sim/groups/syncPromise.js';
import { Dice } from '../../../../../testSupport/runs/dice.js';

type Call = Parameters<GroupServer['execute']>;

/** A run has at most this many such faults, so that its work can end. */
const faultsMax = 5;
const badReportsMax = 2;
const badReports: readonly (DestinationReport | undefined)[] = [
  undefined,
  { isVolatile: true, obstacleFor: () => 'the simulator has blocked the move' },
  { isVolatile: true, room: { bytes: 0, server: 's1', isPending: true } },
];

export class UnreliableLinks {
  readonly #dice: Dice;
  /** The commands of all servers, so that those of a dead leader reach its successor's time. */
  readonly #sent: Call[] = [];
  readonly #delayed: Call[] = [];
  #faultCount = 0;
  #badReportCount = 0;

  constructor(seed: number) {
    this.#dice = new Dice(seed);
  }

  /** Reports on a move's destination, which at first may be silent or unable to accept shards. */
  readonly probe: ProbeDestination = (_group, done) => {
    const isFaulty = this.#badReportCount < badReportsMax && this.#dice.oneIn(2);
    if (isFaulty) this.#badReportCount++;
    done(isFaulty ? this.#dice.pick(badReports) : { isVolatile: true });
  };

  /** Returns the server with an `execute` that disturbs every third command, on average. */
  wrap(server: GroupServer): GroupServer {
    const dice = this.#dice;
    const sendStray = (call: Call) => server.execute(...call).catch(() => {});
    const execute: GroupServer['execute'] = (...call) => {
      if (this.#delayed.length > 0 && dice.oneIn(3)) sendStray(this.#delayed.shift()!);
      this.#sent.push(call);
      if (!dice.oneIn(3) || ++this.#faultCount > faultsMax) return server.execute(...call);
      const fault = dice.pick(['lost', 'late', 'repeated']);
      if (fault === 'lost') return server.execute(...call).then(loseResponse);
      this.#delayed.push(fault === 'late' ? call : dice.pick(this.#sent));
      if (fault === 'repeated') return server.execute(...call);
      return new SyncPromise((_, reject) => reject(new Error('the simulator delayed the command')));
    };
    return { ...server, execute };
  }
}

function loseResponse(): never {
  throw new Error('the simulator lost the response');
}
