/**
 * Sends random valid, pointless and malformed changes to the planner and to other groups. A model
 * of the groups' roles says which are accepted. Each plan must assign every shard, evenly and with
 * the fewest moves, and a recovery must give each shard to the group with its newest copy.
 */

import {
  checkFields,
  checkSame,
} from '../../../../../properties/evidence/searches/components/checks.js';
import { recordOf } from '../../../../../properties/evidence/searches/components/draws.js';
import { type Dice } from '../../../../../testSupport/runs/dice.js';
import { check } from '../../../../../testSupport/runs/programChecks.js';
import { ownerOf } from '../../shardable/shardRanges.js';
import {
  drawRange,
  numbersBelow,
  ownersIn,
  rangesOf,
  shardsIn,
} from '../../testSupport/shardLists.fixture.js';
import { type ShardVerdict } from '../controlCommands.js';
import { ShardPlanner } from '../groupShardMetadata.js';
import { newestValidPlan, shouldAdopt, withAncestor } from '../identity/provisionalPlan.js';
import { type OwnershipReport } from '../identity/reconcileOwners.js';
import {
  addressesOf,
  incarnationOf,
  isGroupDrained,
  plannedIdOf,
  type ShardConfiguration,
  supersedes,
  unplanned,
} from '../shardConfiguration.js';
import { type PlanAmendment } from './amendPlan.js';
import { type ShardsEvent } from './nextConfiguration.js';

type Role = 'groups' | 'leaving' | 'lost';
const names = ['a', 'b', 'c', 'd', 'e'];

export function playShardPlans(dice: Dice): void {
  const run = new PlanRun(dice);
  run.join();
  for (let count = 0; count < 25; count++)
    run[
      dice.pick([
        'join',
        'join',
        'leave',
        'lose',
        'drain',
        'move',
        'cancel',
        'rebalance',
        'limit',
        'locate',
        'identify',
        'recover',
        'recover',
      ])
    ]();
  run.checkForks();
}

class PlanRun {
  readonly #dice: Dice;
  readonly #shardCount: number;
  readonly #planners: Record<string, ShardPlanner>;
  readonly #history: ShardConfiguration[] = [];
  #plan = unplanned;
  readonly #roles = new Map<string, Role>([['a', 'groups']]);
  readonly #lives = recordOf(names, () => 0);
  readonly #ids: Record<string, string> = {};
  #planner = 'a';
  #owners: string[];

  constructor(dice: Dice) {
    const shardCount = dice.between(1, 9);
    [this.#dice, this.#shardCount] = [dice, shardCount];
    this.#planners = recordOf(
      names,
      (group) => new ShardPlanner({ group, isFirst: group === 'a', shardCount }),
    );
    this.#owners = numbersBelow(shardCount).map(() => 'a');
  }

  join(): void {
    const joining = this.#plan.number === 0 ? ['b', 'c'] : this.#drawGroups();
    const groups = recordOf(joining, (name) => [name.repeat(this.#dice.pick([1, 255]))]);
    if (!this.#submit({ type: 'join', groups }, this.#are(joining, 'leaving', undefined))) return;
    checkFields('the addresses of new groups', this.#plan.groups, groups);
    this.#assign(joining, 'groups');
    this.#checkBalance();
  }

  leave(): void {
    const groups = this.#drawGroups();
    const [successor] = this.#having('groups').filter((name) => !groups.includes(name));
    if (!this.#submit({ type: 'leave', groups }, this.#are(groups, 'groups') && !!successor))
      return;
    if (groups.includes(this.#planner)) this.#planner = successor!;
    this.#assign(groups, 'leaving');
    this.#checkBalance();
  }

  lose(): void {
    const [groups, missed] = [this.#drawGroups(), this.#plan];
    const survives = (name: string) => !groups.includes(name);
    const survivors = this.#having('groups').filter(survives);
    const reinstate = survivors.length > 0 ? [] : this.#having('leaving').filter(survives);
    const planner = [this.#planner, ...survivors, ...reinstate].find(survives);
    const isValid = this.#are(groups, 'groups', 'leaving') && planner !== undefined;
    if (isValid) this.#planner = planner;
    if (!this.#submit({ type: 'lose', groups, reinstate }, isValid)) return;
    checkSame('the pause after a loss', this.#plan.seeking, this.#plan.number);
    for (const name of reinstate) this.#roles.set(name, 'groups');
    this.#assign(groups, 'lost');
    this.#checkBalance();
    this.#submit({ type: 'learn', configuration: missed }, false);
    if (planner !== missed.planner) this.#learn(missed);
  }

  /** The lost planner had added groups, of which its successor hears only now. */
  #learn(last: ShardConfiguration): void {
    const added = this.#drawGroups().filter((name) => !this.#roles.has(name));
    const groups = { ...last.groups, ...recordOf(added, () => []) };
    const configuration = { ...last, number: last.number + 1, groups };
    check(!supersedes(this.#plan, configuration), 'a takeover replaces a plan that it has missed');
    this.#submit({ type: 'learn', configuration }, true);
    check(
      supersedes(this.#plan, configuration),
      'a takeover does not replace a plan that it knows',
    );
    this.#assign(added, 'groups');
    this.#checkBalance();
  }

  drain(): void {
    const groups = this.#dice.oneIn(2) ? this.#having('leaving') : this.#drawGroups();
    if (!this.#submit({ type: 'emptied', groups }, this.#are(groups, 'leaving'))) return;
    for (const name of groups) {
      this.#lives[name]!++;
      delete this.#ids[name];
    }
    this.#assign(groups, undefined);
    const heirs = ownersIn(this.#plan.anew?.ranges ?? []);
    check(!heirs.some((name) => groups.includes(name)), 'a drained name inherits shards');
  }

  move(): void {
    const { range, isValid } = this.#drawAssignment();
    const isChange = shardsIn([range]).some((shard) => this.#owners[shard] !== range.group);
    if (
      this.#submit(
        { type: 'move', ...range },
        isValid && isChange && this.#are([range.group], 'groups'),
      )
    )
      this.#owners.fill(range.group, range.first, range.last + 1);
  }

  cancel(): void {
    const [{ range, isValid }, age] = [this.#drawAssignment(), this.#dice.pick([0, 0, 0, 1])];
    const event = { type: 'cancel', number: this.#plan.number - age, owners: [range] } as const;
    const isDue = age === 0 && this.#plan.seeking === undefined;
    if (!this.#submit(event, isValid && isDue && this.#are([range.group], 'groups', 'leaving')))
      return;
    this.#owners.fill(range.group, range.first, range.last + 1);
    this.#assign([range.group], 'groups');
  }

  rebalance(): void {
    if (this.#submit({ type: 'rebalance' }, this.#fewestMoves() > 0)) this.#checkBalance();
  }

  limit(): void {
    const bytesPerSecond = this.#dice.between(-1, 2);
    const isValid = bytesPerSecond >= 0 && bytesPerSecond !== (this.#plan.moveBytesPerSecond ?? 0);
    if (this.#submit({ type: 'limit', bytesPerSecond }, isValid))
      checkSame('the rate limit', this.#plan.moveBytesPerSecond, bytesPerSecond || undefined);
  }

  locate(): void {
    const [name, address] = [this.#dice.pick(names), this.#dice.pick(names)];
    const isValid =
      this.#are([name], 'groups', 'leaving') && addressesOf(this.#plan, name)[0] !== address;
    if (this.#submit({ type: 'locate', groups: { [name]: [address] } }, isValid))
      checkSame('the new addresses', addressesOf(this.#plan, name), [address]);
  }

  identify(): void {
    const [name, id] = [this.#dice.pick(names), `id${this.#plan.number}`];
    const isValid = this.#are([name], 'groups', 'leaving') && !(name in this.#ids);
    if (this.#amend({ type: 'identify', ids: { [name]: id } }, isValid)) this.#ids[name] = id;
    this.#assign([], undefined);
  }

  recover(): void {
    const [dice, { seeking, number }] = [this.#dice, this.#plan];
    const age = dice.pick([0, 0, 0, 1]);
    if (seeking === undefined && dice.oneIn(2))
      return void this.#amend({ type: 'reconcile', plan: number - age }, age === 0);
    const members = [...this.#having('groups'), ...this.#having('leaving')];
    const recovered = dice.subset(0, members.length, members);
    const { reports, heirs } = this.#drawCopies(members, recovered);
    const isComplete = !dice.oneIn(6);
    if (!isComplete) delete reports[dice.pick(members)];
    const [isValid, pause] = [
      isComplete && age === 0 && !!seeking,
      { seeking: (seeking ?? 1) - age },
    ];
    const isDone =
      recovered.length === 0
        ? this.#submit({ type: 'found', ...pause, has: reports }, isValid)
        : this.#amend({ type: 'reconciled', ...pause, reports }, isValid);
    if (!isDone) return;
    checkSame('the pause after a recovery', this.#plan.seeking, undefined);
    const { ranges, reconciled } = this.#plan.anew!;
    for (const [shard, heir] of heirs.entries()) {
      const isKept = heir && !reconciled && !shardsIn(reports[heir]!.open).includes(shard);
      checkSame(
        'the heir of a shard',
        ownerOf(ranges, shard),
        isKept ? undefined : (heir ?? this.#owners[shard]),
      );
      if (reconciled === undefined) continue;
      checkSame('a reported loss', shardsIn(reconciled.emptied).includes(shard), !heir);
      const hasCopy = (name: string) =>
        name !== heir && shardsIn(reports[name]!.owned).includes(shard);
      checkSame(
        'a discarded copy',
        shardsIn(reconciled.discarded).includes(shard),
        recovered.some(hasCopy),
      );
      checkSame(
        'the fenced moves',
        reconciled.floors,
        recordOf(
          members.filter((it) => !recovered.includes(it)),
          () => 99,
        ),
      );
    }
    for (const name of recovered) this.#lives[name]!++;
    this.#assign([], undefined);
  }

  /** Leaves ever newer copies of each shard in some groups. The last of them is its heir. */
  #drawCopies(members: readonly string[], recovered: readonly string[]) {
    const [dice, [lost]] = [this.#dice, this.#having('lost')];
    const intact = members.filter((name) => !recovered.includes(name));
    const reports: Record<string, OwnershipReport> = recordOf(members, (name) => {
      const asOfMs = recovered.indexOf(name);
      const taken = recordOf(intact, () => [0]);
      const recovery = asOfMs < 0 ? undefined : { id: name, plan: asOfMs >> 1, asOfMs, taken };
      return { owned: [], open: [], nextMove: 99, recovery };
    });
    const heirs = this.#owners.map((_, shard) => {
      let [heir, at] = [undefined as string | undefined, 0];
      const leaveCopy = (name: string | undefined, to?: string, move = 1): void => {
        if (name === undefined || dice.oneIn(2)) return;
        const { owned, open } = reports[name]!;
        const moves = to === undefined ? [] : [{ first: shard, last: shard, to, move, at: ++at }];
        reports[name] = {
          ...reports[name],
          owned: rangesOf([...shardsIn(owned), shard]),
          open: [...open, ...moves],
        };
        heir = name;
      };
      const [holders, to] = [
        dice.subset(intact.length, intact.length, intact),
        recovered[0] ?? lost,
      ];
      if (to && dice.oneIn(2)) leaveCopy(holders.pop(), to, 0);
      for (const name of recovered) leaveCopy(name);
      while (to && !dice.oneIn(2)) leaveCopy(holders.pop(), to);
      leaveCopy(holders.pop());
      return heir;
    });
    return { reports, heirs };
  }

  /** A recovered planner keeps its plan, unless another group knows one outside its history. */
  checkForks(): void {
    const [dice, recovery] = [this.#dice, { id: '', plan: 0, taken: {} }];
    let checksums: readonly number[] = [];
    for (const [position, plan] of this.#history.entries()) {
      const [ancestors, author] = [
        dice.pick([checksums, undefined]),
        plan.passedOnBy ?? plan.planner!,
      ];
      const adopts = (other: ShardConfiguration) =>
        shouldAdopt(author, { plan, recovery, ancestors }, other);
      const earlier = dice.pick(this.#history.slice(0, position + 1));
      checksums = withAncestor(checksums, plan);
      check(!adopts(earlier) && !adopts(unplanned), 'a planner returns to an earlier plan');
      if (earlier.takeovers?.length !== plan.takeovers?.length) continue;
      const changes = [
        { groups: { x: [] } },
        { emptied: { a: 99 } },
        { anew: { number: 99, ranges: [] } },
      ];
      const fork = { ...earlier, ...(ancestors ? { epoch: 'other' } : dice.pick(changes)) };
      check(adopts(fork), 'a recovered planner keeps a plan that never took effect');
      check(!shouldAdopt(author, { plan, ancestors }, fork), 'an intact planner gives up its plan');
      const newest = newestValidPlan(plan, [
        [author, { plan, recovery, ancestors }],
        ['x', { plan: fork }],
      ]);
      check(newest === fork, 'a plan that never took effect counts as the newest');
    }
  }

  #submit(event: ShardsEvent, isValid: boolean): boolean {
    const field = this.#dice.pick(Object.keys(event));
    const junk = this.#dice.pick([
      null,
      1.5,
      'a b',
      [null],
      ['x'.repeat(256)],
      JSON.parse('{"__proto__":[]}'),
    ]);
    const { verdict } = this.#planners[this.#planner]!.plan(
      { ...event, [field]: junk },
      this.#plan,
    );
    checkSame(`the result of ${event.type} with a malformed ${field}`, verdict, 'notPlanned');
    return this.#change(event, isValid, (planner) => planner.plan(event, this.#plan));
  }

  #amend(amendment: PlanAmendment, isValid: boolean): boolean {
    return this.#change(amendment, isValid, (planner) => planner.amend(amendment, this.#plan));
  }

  #change(change: object, isValid: boolean, send: (to: ShardPlanner) => ShardVerdict): boolean {
    const [before, result] = [this.#plan, send(this.#planners[this.#planner]!)];
    if (before.number > 0) checkSame('the planned owners', ownersIn(before.ranges), this.#owners);
    check((result.verdict === 'planned') === isValid, 'a change is misjudged:', change, result);
    if (result.verdict !== 'planned') return false;
    const other = this.#dice.pick(names.filter((name) => name !== this.#planner));
    const planner = before.number === 0 || other === before.planner ? undefined : this.#planner;
    checkFields('a change at another group', send(this.#planners[other]!), {
      verdict: 'notPlanned',
      planner,
    });
    this.#plan = result.configuration;
    this.#history.push(this.#plan);
    const earlier = this.#dice.pick([unplanned, ...this.#history]);
    check(!supersedes(earlier, this.#plan), 'an earlier plan supersedes a later one');
    checkSame(
      'superseding an earlier plan',
      supersedes(this.#plan, earlier),
      earlier !== this.#plan,
    );
    return true;
  }

  #assign(groups: readonly string[], role: Role | undefined): void {
    const plan = this.#plan;
    for (const name of groups) {
      if (role === undefined) this.#roles.delete(name);
      else this.#roles.set(name, role);
    }
    checkSame('the planner', plan.planner, this.#planner);
    for (const name of names) {
      const roles = (['groups', 'leaving', 'lost'] as const).filter((it) => plan[it]?.[name]);
      const [expected = '', life] = [this.#roles.get(name), this.#lives[name]!];
      checkSame(
        `the role, incarnation, id and removal of ${name}`,
        [
          roles.join(),
          incarnationOf(plan, name),
          plannedIdOf(plan, name),
          isGroupDrained(plan, name),
        ],
        [expected, life, this.#ids[name], !expected && life > 0],
      );
    }
  }

  #checkBalance(): void {
    const owners = ownersIn(this.#plan.ranges);
    checkSame('the assigned shards', shardsIn(this.#plan.ranges), numbersBelow(this.#shardCount));
    const moved = owners.filter((name, shard) => name !== this.#owners[shard]);
    checkSame('the number of reassigned shards', moved.length, this.#fewestMoves());
    this.#owners = owners;
    check(this.#fewestMoves() === 0, 'the shards are divided unevenly:', owners);
  }

  #fewestMoves(): number {
    const counts = this.#having('groups').map(
      (name) => this.#owners.filter((it) => it === name).length,
    );
    const share = Math.floor(this.#shardCount / counts.length);
    const extras = Math.min(
      this.#shardCount % counts.length,
      counts.filter((n) => n > share).length,
    );
    return counts.reduce((rest, count) => rest - Math.min(count, share), this.#shardCount - extras);
  }

  #drawAssignment() {
    const isValid = !this.#dice.oneIn(5);
    const range = { ...drawRange(this.#dice, this.#shardCount), group: this.#dice.pick(names) };
    const flaw = this.#dice.pick([
      { first: -1 },
      { last: this.#shardCount },
      { last: range.first - 1 },
    ]);
    return { range: isValid ? range : { ...range, ...flaw }, isValid };
  }

  #drawGroups(): string[] {
    return this.#dice.oneIn(3) ? this.#dice.subset(0, 3, names) : [this.#dice.pick(names)];
  }

  #having(role: Role): string[] {
    return Object.keys(this.#plan[role] ?? {});
  }

  #are(groups: readonly string[], ...roles: (Role | undefined)[]): boolean {
    return groups.length > 0 && groups.every((name) => roles.includes(this.#roles.get(name)));
  }
}
