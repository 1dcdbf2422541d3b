/**
 * Runs the operator's procedure for one random change of the plan, while slots move at a random
 * pace and one brief or lasting obstacle appears. The outcome must be true: `done` only once the
 * slots have arrived, `failed` only without an effect, `undecided` only after a full timeout.
 */

import { attempt, checkSame } from '../../../../properties/evidence/searches/components/checks.js';
import { type Dice } from '../../../../testSupport/runs/dice.js';
import { check } from '../../../../testSupport/runs/programChecks.js';
import { planErrors } from '../shards/planErrors.js';
import { nextConfiguration, type ShardsEvent } from '../shards/planning/nextConfiguration.js';
import {
  addressOf,
  ModelCluster,
  membersOf,
  slotCount,
} from '../testSupport/modelCluster.fixture.js';
import { AdminClient, type AdminReply } from './adminClient.js';
import { type GroupResponse } from './fetchGroupStates.js';
import { type PlanRequest } from './planRequests.js';
import { drawPlanRequest } from './shardsAdmin.fuzz.js';
import { type ProcedureOutcome, procedureTimeoutsMs, ShardsProcedure } from './shardsProcedure.js';
import { shardsReport } from './shardsReport.js';

const { unreachable, silent, paused, unexplained } = procedureTimeoutsMs;
/** How long the procedure must bear each obstacle, in ms. The first five precede the change. */
const patienceMs = {
  election: unreachable,
  lost: unreachable,
  old: 3_000,
  refusal: 0,
  lostReply: Infinity,
  unreachable,
  silent,
  paused,
  unexplained,
  cancelled: 0,
  replaced: 0,
  none: Infinity,
};
type Obstacle = keyof typeof patienceMs;

export function playPlanProcedure(dice: Dice): void {
  new ProcedureRun(dice).play();
}

class ProcedureRun {
  readonly #dice: Dice;
  readonly #cluster: ModelCluster;
  readonly #request: PlanRequest;
  readonly #owners: string[];
  readonly #obstacle: Obstacle;
  readonly #durationMs: number;
  #submittedMs: number | undefined;
  #isAccepted = false;

  constructor(dice: Dice) {
    const cluster = new ModelCluster(dice, 3);
    if (dice.oneIn(2)) cluster.change({ type: 'move', first: 0, last: 4, group: 'main' });
    [this.#dice, this.#cluster, this.#owners] = [dice, cluster, cluster.plannedOwners];
    cluster.setOwners(this.#owners);
    this.#request = drawPlanRequest(dice, cluster.members);
    this.#obstacle = dice.pick(Object.keys(patienceMs) as Obstacle[]);
    this.#durationMs = dice.pick([Infinity, patienceMs[this.#obstacle] / 2 || Infinity]);
  }

  play(): void {
    const [dice, { clock }] = [this.#dice, this.#cluster];
    const outcomes: ProcedureOutcome[] = [];
    const [seed, seedEndMs] = [addressOf('main', 'front'), dice.pick([1, 1_000, Infinity])];
    const client = new AdminClient([seed], (address, [, command], _, done) => {
      check(outcomes.length === 0 || command === 'SHARDS', 'a change is sent after its outcome');
      check(address.includes('.invalid'), 'the client tries an unusable address:', address);
      const isDown =
        this.#has('unreachable') ||
        (address === seed &&
          clock.monotonicMs() >= (this.#submittedMs ?? Infinity) + seedEndMs &&
          command === 'SHARDS');
      const reply = isDown
        ? ({ type: 'silent', text: 'down' } as const)
        : this.#serve(address, command!);
      clock.schedule(dice.between(1, this.#has('unexplained') ? 900 : 150), () => done(reply));
    });
    let isInterrupted = false;
    clock.advance(dice.between(0, 99_000));
    const procedure = new ShardsProcedure(
      this.#request,
      { client, clock, slotCount },
      (outcome) => {
        outcomes.push(outcome);
        if (!isInterrupted) this.#checkOutcome(outcome);
        else checkSame('the outcome of an interruption', outcome.type, 'undecided');
        check(
          !this.#isAccepted || !JSON.stringify(outcome).includes('was not'),
          'an accepted change is denied',
        );
      },
    );
    const paceMs = this.#obstacle === 'none' && dice.oneIn(3) ? 35_000 : dice.pick([100, 500]);
    for (
      let steps = dice.oneIn(8) ? dice.between(0, 3) : 1_000;
      steps > 0 && !outcomes[0];
      steps--
    ) {
      clock.advance(paceMs);
      this.#moveSlot();
      check(steps !== 4, 'the procedure does not end');
    }
    isInterrupted = true;
    procedure.interrupt();
    clock.advance(2_000);
    checkSame('the outcomes and timers of a procedure', [outcomes.length, clock.timers], [1, 0]);
  }

  get #elapsedMs(): number {
    return this.#cluster.clock.monotonicMs() - (this.#submittedMs ?? NaN);
  }

  #has(...obstacles: Obstacle[]): boolean {
    return obstacles.includes(this.#obstacle) && this.#elapsedMs < this.#durationMs;
  }

  #moveSlot(): void {
    const cluster = this.#cluster;
    const { plannedOwners, plan } = cluster;
    const slot = this.#owners.findIndex((name, it) => name !== plannedOwners[it]);
    if (this.#has('silent', 'unexplained') || (this.#has('paused') && slot >= 0 && !plan.lost))
      return;
    if (plan.seeking !== undefined)
      cluster.publish({ ...plan, number: plan.number + 1, seeking: undefined });
    else if (slot >= 0) this.#owners[slot] = plannedOwners[slot]!;
    else if (plan.leaving) cluster.change({ type: 'emptied', groups: Object.keys(plan.leaving) });
    cluster.setOwners(this.#owners);
  }

  #serve(address: string, command: string): AdminReply {
    const cluster = this.#cluster;
    if (address.startsWith('foreign')) {
      check(command === 'SHARDS', 'a change is sent to another cluster');
      const text = JSON.stringify({ plan: 9, groups: [{ name: 'main', founding: 'x', slots: 1 }] });
      return { type: this.#dice.pick(['json', 'error']), text: this.#dice.pick([text, 'OK']) };
    }
    if (command === 'PLAN') return this.#submit();
    const blocked =
      this.#has('paused') && !cluster.plan.lost
        ? cluster.members.map((to) => ({ to, reason: 'full' }))
        : [];
    const fronts = { s1: 'foreign.invalid:1', s2: 'front.invalid:2', s3: '127.0.0.1:1', s4: '?' };
    const { plannedOwners } = cluster;
    const responses = cluster.members.map((name): [string, GroupResponse] => {
      const group = cluster.groups[name]!;
      const isDue = plannedOwners.some((to, slot) => to === name && this.#owners[slot] !== name);
      if (isDue && this.#has('silent') && !cluster.plan.lost) return [name, { error: 'silent' }];
      return [
        name,
        { status: { ...group.status, fronts, blocked }, keys: 0, members: membersOf(group) },
      ];
    });
    return {
      type: 'json',
      text: JSON.stringify(shardsReport(cluster.plan, new Map(responses), 0)),
    };
  }

  #submit(): AdminReply {
    const [dice, cluster, request] = [this.#dice, this.#cluster, this.#request];
    const error = (text: string): AdminReply => ({ type: 'error', text: `ERR ${text}` });
    const lost = dice.pick([
      { type: 'silent', text: 'lost' },
      error(planErrors.plannerUnreachable('main', '')),
    ]);
    check(!this.#isAccepted && request.type !== 'cancel', 'a change that is in effect is sent');
    this.#submittedMs ??= cluster.clock.monotonicMs();
    if (this.#has('lost')) return lost;
    if (this.#has('election'))
      return error(dice.pick([planErrors.notPlanner('main'), planErrors.noPlan()]));
    if (this.#has('old')) return error(planErrors.needsUpgrade('main'));
    if (this.#has('refusal')) return error(dice.pick(['no', planErrors.groupUnreachable('main')]));
    const before = cluster.plan;
    cluster.change(request as ShardsEvent);
    this.#isAccepted = true;
    const reply = { type: 'json', text: JSON.stringify(cluster.plan) } as const;
    if (this.#isUndone)
      cluster.publish({ ...before, number: 9, ...(this.#has('cancelled') && { cancelled: 9 }) });
    return this.#has('lostReply') ? lost : reply;
  }

  get #isUndone(): boolean {
    const { type } = this.#request;
    return (
      this.#has('cancelled', type === 'rebalance' ? 'cancelled' : 'replaced') &&
      type !== 'limit' &&
      type !== 'lose'
    );
  }

  #checkOutcome(outcome: ProcedureOutcome): void {
    const [{ plan, plannedOwners }, request] = [this.#cluster, this.#request];
    const facts = [request, this.#obstacle, this.#elapsedMs, outcome];
    if (outcome.type === 'done') {
      const isPointless =
        attempt(() => nextConfiguration(plan, request as ShardsEvent, slotCount)) instanceof Error;
      check(isPointless && !plan.leaving && !plan.seeking, 'an unfinished change is done:', facts);
      checkSame('the owners after a change', this.#owners, plannedOwners);
      return checkSame('whether a change was needless', outcome.wasDone, !this.#isAccepted);
    }
    check(this.#durationMs === Infinity, 'a brief obstacle ends a change:', facts);
    const hasFailed = this.#isUndone || this.#has('election', 'old', 'refusal');
    checkSame(
      `the outcome after ${this.#obstacle}`,
      outcome.type,
      hasFailed ? 'failed' : 'undecided',
    );
    // No group is silent if only a lost group's slots, or none, are left to move.
    const isIdle = plan.lost !== undefined || plannedOwners.join() === this.#owners.join();
    const lateMs =
      this.#elapsedMs - (this.#has('silent') && isIdle ? unexplained : patienceMs[this.#obstacle]);
    check(lateMs >= 0 && lateMs < 5_000, 'a change ends at the wrong time:', facts);
  }
}
