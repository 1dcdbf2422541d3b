/**
 * Steps the statecharts of up to seven servers directly, from disks that already hold changes of
 * members and snapshots. Messages are lost, repeated, reordered and held back, disks stall, and
 * servers crash before their writes are durable. Meanwhile leaders write, read, change the members
 * and hand over. Some faults hit a server just after it has reached a rare situation.
 *
 * `raftOracle.ts` checks safety. At the end the faults stop, and the members must converge.
 */

import { drawSteps, takeAny } from '../properties/evidence/searches/components/draws.js';
import {
  drawPast,
  drawVoters,
  knownMembers,
  serverIds,
} from '../testSupport/charts/clusterPast.js';
import type { RaftOracle } from '../testSupport/charts/raftOracle.js';
import {
  type ServerSituation,
  type ServerWorld,
  SteppedServer,
  serverSituations,
} from '../testSupport/charts/steppedServer.js';
import type { Dice } from '../testSupport/runs/dice.js';
import { demand } from '../testSupport/runs/programChecks.js';
import type { server as serverChart } from './server.js';
import { proposal, type ServerId } from './state/entry.js';
import type { Message } from './state/messages.js';
import { defaultSettings, type Settings } from './state/settings.js';

interface Flight {
  readonly to: ServerId;
  readonly message: Message;
}

const faultySteps = 700;
/** The steps in which the members must converge. Time is no bound, since messages take none. */
const calmStepsMax = 20_000;
/** Beyond this many held messages, a random one is lost. */
const heldMax = 40;

/** Returns how often the run has reached each situation. */
export function playServerCharts(
  dice: Dice,
  machine?: typeof serverChart,
): Record<ServerSituation, number> {
  return new ChartRun(dice, machine).play();
}

class ChartRun implements ServerWorld {
  readonly dice: Dice;
  readonly oracle: RaftOracle;
  readonly machine: typeof serverChart | undefined;
  nowMs = 0;
  readonly #sometimes = Object.fromEntries(serverSituations.map((name) => [name, 0]));
  readonly #settings: Settings;
  readonly #hasMixedSettings: boolean;
  /** The situations that attract a fault in this run. */
  readonly #aims: readonly ServerSituation[];
  readonly #servers: readonly SteppedServer[];
  readonly #flights: Flight[] = [];
  /** The messages that wait until a step releases them. */
  readonly #held: Flight[] = [];
  /** Messages between these servers and the others are held. */
  #side: readonly ServerId[] = [];
  #stalledDisk: SteppedServer | undefined;
  #nextSteps: (() => void)[] = [];

  constructor(dice: Dice, machine: typeof serverChart | undefined) {
    const { disks, oracle } = drawPast(dice);
    this.dice = dice;
    this.oracle = oracle;
    this.machine = machine;
    this.#aims = dice.subset(1, 5, serverSituations);
    this.#hasMixedSettings = dice.oneIn(3);
    this.#settings = {
      ...defaultSettings,
      leaseReads: dice.oneIn(2),
      thrifty: dice.oneIn(5),
      entriesPerMessageMax: dice.pick([1, 2, 100]),
      messagesInFlightMax: dice.pick([1, 64]),
      trailingEntriesMax: dice.pick([0, 0, 2]),
    };
    this.#servers = [...disks].map(
      ([id, disk]) => new SteppedServer(id, disk, this, this.#drawSettings()),
    );
  }

  play(): Record<ServerSituation, number> {
    const { dice } = this;
    const [actionOdds, faultOdds, messageOdds] = [
      dice.pick([6, 15]),
      dice.pick([15, 40, 100]),
      dice.pick([4, 15, 100]),
    ];
    const actions = drawSteps(dice, 60, this.#actions());
    for (let step = 0; step < faultySteps; step++) {
      for (const run of this.#nextSteps.splice(0)) run();
      if (dice.oneIn(actionOdds)) dice.pick(actions)();
      else if (dice.oneIn(faultOdds)) this.#disturb(dice.pick(this.#members));
      else if (dice.oneIn(messageOdds)) this.#disturbMessage();
      else this.#proceed();
    }
    this.#heal();
    for (let step = 0; !this.#hasConverged(); step++) {
      demand('Liveness', step < calmStepsMax, () => 'the members do not converge');
      this.#proceed();
    }
    return this.#sometimes as Record<ServerSituation, number>;
  }

  send(to: ServerId, message: Message): void {
    this.#flights.push({ to, message });
  }

  reach(situation: ServerSituation, server: SteppedServer): void {
    this.#sometimes[situation]!++;
    if (situation === 'a leader was elected')
      this.#nextSteps.push(() => {
        for (const leader of this.#leaders) leader.read();
      });
    if (this.#aims.includes(situation) && this.dice.oneIn(3))
      this.#nextSteps.push(() => this.#disturb(server));
  }

  get #leaders(): SteppedServer[] {
    return this.#servers.filter(({ isLeader }) => isLeader);
  }

  /** The servers that have a log, and do not know of their removal. */
  get #members(): SteppedServer[] {
    return this.#servers.filter(
      ({ id, context }) => context.log.lastIndex > 0 && !context.configuration.retired.includes(id),
    );
  }

  #drawSettings(): Settings {
    if (!this.#hasMixedSettings) return this.#settings;
    const minMs = this.dice.pick([100, 200, 300]);
    const timeouts = { electionTimeoutMinMs: minMs, electionTimeoutMaxMs: 2 * minMs };
    return { ...this.#settings, ...timeouts, leaseReads: !this.dice.oneIn(3) };
  }

  #actions(): Record<string, () => void> {
    const { dice } = this;
    const atLeader = (run: (leader: SteppedServer) => void) => (): void => {
      const leader = takeAny(dice, this.#leaders);
      if (leader !== undefined) run(leader);
    };
    const changeMembers = atLeader((leader) => {
      const wanted = drawVoters(dice, leader.context.configuration);
      const change = { wanted, known: knownMembers, founding: '', ifIndex: undefined };
      leader.step({ type: 'ChangeMembers', ...change });
    });
    return {
      write: atLeader((leader) => {
        const proposals = dice.list(1, 2, () => proposal('command'));
        leader.step({ type: 'ClientRequest', proposals, wallMs: 0 });
      }),
      read: atLeader((leader) => leader.read()),
      changeMembers,
      transfer: atLeader((leader) =>
        leader.step({ type: 'TransferLeadership', to: dice.pick(serverIds) }),
      ),
      snapshot: () => dice.pick(this.#members).takeSnapshot(),
      leaderSnapshot: atLeader((leader) => leader.takeSnapshot()),
      wait: () => void (this.nowMs += dice.between(1, dice.pick([5, 60]))),
    };
  }

  #disturb(server: SteppedServer): void {
    const { dice } = this;
    const other = dice.pick(this.#members);
    dice.pick([
      () => void (this.#side = [server.id]),
      () => void (this.#side = [server.id, other.id]),
      () => void (this.#stalledDisk = server),
      () => server.restart(this.#drawSettings()),
      () => other.step({ type: 'connectionEnded', from: server.id }),
      // All other timers are late, as if their processes were paused.
      () => this.#fireTimer(other),
      () => this.#heal(),
    ])();
  }

  #disturbMessage(): void {
    const { dice } = this;
    const flight = takeAny(dice, dice.oneIn(3) ? this.#held : this.#flights);
    if (flight === undefined) return;
    const fate = dice.pick(['lost', 'held', 'early', 'repeated']);
    if (fate === 'held' || fate === 'repeated') this.#hold(flight);
    if (fate === 'early' || fate === 'repeated') this.#deliver(flight);
  }

  #heal(): void {
    this.#side = [];
    this.#stalledDisk = undefined;
    if (this.dice.oneIn(2)) this.#flights.push(...this.#held.splice(0));
  }

  /** Delivers a message or runs a disk. If there is no such work, fires the next timer. */
  #proceed(): void {
    const busy = this.#servers.filter((it) => it.hasDiskWork && it !== this.#stalledDisk);
    if (busy.length > 0 && (this.#flights.length === 0 || this.dice.oneIn(3)))
      return this.dice.pick(busy).runDisk();
    for (let flight = this.#flights.shift(); flight; flight = this.#flights.shift()) {
      if (this.#side.includes(flight.to) === this.#side.includes(flight.message.from))
        return this.#deliver(flight);
      this.#hold(flight);
    }
    if (busy.length === 0)
      this.#fireTimer(this.#servers.reduce((a, b) => (b.dueMs < a.dueMs ? b : a)));
  }

  #fireTimer(server: SteppedServer): void {
    this.nowMs = Math.max(this.nowMs, server.dueMs);
    server.fireTimer();
  }

  #hold(flight: Flight): void {
    if (this.#held.push(flight) > heldMax) takeAny(this.dice, this.#held);
  }

  #deliver({ to, message }: Flight): void {
    this.#servers[serverIds.indexOf(to)]!.step(message);
  }

  /** Whether a member leads, no change is under way, and all members have applied its log. */
  #hasConverged(): boolean {
    return this.#leaders.some(({ id, context: { configuration, log } }) => {
      const members = configuration.members.map((it) => this.#servers[serverIds.indexOf(it.id)]!);
      return (
        configuration.wanted.length === 0 &&
        members.some((member) => member.id === id) &&
        members.every(({ appliedIndex }) => appliedIndex === log.lastIndex)
      );
    });
  }
}
