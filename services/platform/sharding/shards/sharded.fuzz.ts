/**
 * Applies random entries to one sharded group: requests, plans, and the steps of moves and
 * transactions in any order, also late and repeated. Two replicas take turns through snapshots.
 * A model with plain lists predicts each result and each call of the inner machine, and so the
 * locks, the redirects, the ends of watches and the validation of reads.
 */

import {
  attempt,
  checkFields,
  checkSame,
} from '../../../../properties/evidence/searches/components/checks.js';
import { type Dice } from '../../../../testSupport/runs/dice.js';
import { check } from '../../../../testSupport/runs/programChecks.js';
import { parseRedirect, unescapeRedirect } from '../shardable/shardable.js';
import {
  errorText,
  RecordingReplica,
  type Request,
  shardCount,
  type Traits,
} from '../testSupport/recordingReplica.fixture.js';
import { drawRange, numbersBelow, rangesOf, shardsIn } from '../testSupport/shardLists.fixture.js';
import { type TransactionCommand } from '../transactions/transactionCommand.js';
import { type ShardOrder } from './controlCommands.js';
import { type OpenMove } from './openMove.js';
import { jsonShardCodec } from './shardCodec.js';
import { type ShardStatus } from './shardStatus.js';

interface Lock {
  readonly from: string;
  readonly transaction: number;
  readonly at: number;
  readonly commands: readonly Request[];
}

/** What the group has heard from another one about its moves, or about its transactions. */
class Sender {
  life = 0;
  floor = 0;
  readonly outcomes = new Map<number, any>();
  readonly staged = new Map<number, { attempt: number; bytes: Map<number, number> }>();

  /** Draws the header of a command, and notes its incarnation and its low watermark. */
  draw(dice: Dice) {
    const life = Math.max(0, this.life + (dice.oneIn(10) ? dice.pick([-1, 1]) : 0));
    const isNewLife = life > this.life;
    if (isNewLife) {
      [this.life, this.floor] = [life, 0];
      this.outcomes.clear();
      this.staged.clear();
    }
    const floor = Math.max(0, this.floor + dice.pick([-1, 0, 0, 0, 1]));
    if (life === this.life) this.floor = Math.max(this.floor, floor);
    const id = Math.max(0, this.floor + dice.pick([-1, 0, 0, 1, 1, 1]));
    return { id, life, floor, isNewLife, isOver: life < this.life || id < this.floor };
  }
}

const codec = jsonShardCodec;
const allShards = numbersBelow(shardCount);
const shardsOf = ({ shards }: Pick<Request, 'shards'>) => (shards === 'all' ? allShards : shards);
const answersTo = (requests: readonly Request[]) =>
  requests.map(({ id, kind }) => (kind === 'throws' ? { error: errorText } : { result: id }));

/** Returns a result as a client reads it: a value, the cause of a redirect, or an error's text. */
function readResult(result: any): unknown {
  if (!(result instanceof Error)) return result?.why ?? result;
  return parseRedirect(result)?.why ?? (unescapeRedirect(result) as Error).message;
}

export function playShardedGroup(dice: Dice): void {
  const run = new GroupRun(dice);
  const steps = dice.subset(5, 14, [
    'request',
    'watch',
    'read',
    'beginMove',
    'endMove',
    'receive',
    'receive',
    'follow',
    'batch',
    'begin',
    'close',
    'participate',
    'participate',
    'restore',
  ]);
  for (let count = 0; count < 60; count++) {
    run[dice.pick(steps)]();
    run.checkState();
  }
}

class GroupRun {
  readonly #dice: Dice;
  readonly #traits: Traits;
  #replica: RecordingReplica;
  #spare: RecordingReplica;
  readonly #entry = { index: 1, term: 1, at: 0, random: () => 0 };
  readonly #owned: Set<number>;
  #moves: OpenMove[] = [];
  #locks: Lock[] = [];
  readonly #closed = new Map<number, object>();
  readonly #begun: number[] = [0];
  readonly #source = new Sender();
  readonly #origin = new Sender();
  #phase: 'unplanned' | 'active' | 'leaving' | 'paused' | 'removed' = 'unplanned';
  #lost: string | undefined;
  #readings: { index: number; shards: readonly number[]; isValid: boolean }[] = [];
  #watches: { request: Request; replica: RecordingReplica; ends: unknown[]; cancel(): void }[] = [];
  #lastId = 0;
  /** Whether the latest entry found the group with some of the shards, and so tracks changes. */
  #isTracking = false;

  constructor(dice: Dice) {
    this.#dice = dice;
    this.#traits = {
      isFirst: dice.oneIn(2),
      ages: dice.oneIn(2),
      encodesRedirects: dice.oneIn(2),
      takesIncrementally: dice.oneIn(2),
    };
    this.#replica = new RecordingReplica(this.#traits);
    this.#spare = new RecordingReplica(this.#traits);
    this.#owned = new Set(this.#traits.isFirst ? allShards : []);
  }

  request(): void {
    const [request, { group }] = [this.#drawRequest(), this.#replica];
    const result = request.kind === 'throws' ? errorText : request.id;
    const [ofQuery, redirect] = [this.#redirect(request, true), this.#redirect(request, false)];
    checkSame('a query', readResult(attempt(() => group.query!(request))), ofQuery ?? result);
    checkSame('a foreseen redirect', this.#replica.predict(request).isRejected, redirect && true);
    checkSame('the urgency of a command', group.isUrgent!(request), request.kind === 'urgent');
    if (request.kind === 'read') {
      checkSame('the redirect of a long query', !group.slicing!.read(request), !!ofQuery);
      checkSame(
        'the redirect of a long read',
        !group.slicing!.read(request, this.#entry),
        !!redirect,
      );
      if (!redirect) checkSame('the time of a long read', this.#replica.timeMs, this.#entry.at);
    }
    const actual = this.#apply(request, redirect ? [] : [request]);
    checkSame('the result of a command', readResult(actual), redirect ?? result);
    if (!redirect && request.kind !== 'read')
      checkSame('the prepared command', this.#replica.prepared, [request.id]);
  }

  watch(): void {
    const [request, replica, ends] = [this.#drawRequest(), this.#replica, [] as unknown[]];
    const end = (result: unknown): void => void ends.push(readResult(result));
    const cancel = attempt(() => replica.group.watch!(request, end, end));
    if (cancel instanceof Error) end(cancel);
    this.#watches.push({ request, replica, ends, cancel });
    this.#checkWatches(({ kind }) => (kind === 'throws' ? errorText : undefined));
    const oldest = this.#watches.find((watch) => watch.replica === replica);
    if (oldest === undefined || this.#dice.oneIn(2)) return;
    const ending = this.#dice.pick([oldest.request.id, errorText, 'cancelled']);
    const respond = replica.watches.get(oldest.request.id)!;
    if (ending === 'cancelled') {
      oldest.cancel();
      oldest.ends.push(ending);
    }
    respond(ending === errorText);
    this.#checkWatches((other) => (other === oldest.request ? ending : undefined));
  }

  read(): void {
    const [dice, { group, age }] = [this.#dice, this.#replica];
    if (age !== undefined && dice.oneIn(2)) {
      const aged = drawRange(dice, shardCount);
      group.tick!(this.#entry.at, this.#entry.index++);
      age(aged);
      this.#invalidate(shardsIn([aged]));
    }
    const request = { id: 0, kind: 'read', shards: dice.subset(1, 2, allShards) };
    if (this.#redirect(request, true)) return;
    const indexed = codec.readings!.indexed!;
    const { index } = indexed.readAnswer(group.query!(indexed.query([request])))!;
    if (this.#isTracking && !this.#replica.servesAll())
      checkSame('the index of a read', index, this.#entry.index - 1);
    this.#readings = [...this.#readings.slice(-3), { ...request, index, isValid: index > 0 }];
  }

  beginMove(): void {
    const move = {
      ...drawRange(this.#dice, shardCount),
      to: this.#dice.pick(['a', 'c', 'c', 'x']),
    };
    const { index, at } = this.#entry;
    const isFree = (shard: number) =>
      !this.#ownership(shard) && at - (this.#lockOf(shard)?.at ?? at) < 500;
    const mayReceive = this.#phase === 'unplanned' || !['x', this.#lost].includes(move.to);
    const begins = shardsIn([move]).every(isFree) && mayReceive && this.#phase !== 'paused';
    if (begins) this.#moves.push({ move: index, at, ...move });
    this.#control({ order: 'begin', ...move }, begins ? 'begun' : 'notBegun');
  }

  endMove(): void {
    const move = this.#dice.pick([...this.#moves, undefined]);
    const shards = move && move.to !== this.#lost ? shardsIn([move]) : [];
    const isTaken = !this.#dice.oneIn(3) && !shards.some((shard) => this.#lockOf(shard));
    if (shards.length > 0) this.#moves = this.#moves.filter((other) => other !== move);
    this.#control({ order: 'end', move: move?.move ?? 0, isTaken }, 'ended');
    checkSame('the dropped shards', this.#replica.dropped.splice(0), isTaken ? shards : []);
    if (!isTaken) return;
    this.#invalidate(shards);
    for (const shard of shards) this.#owned.delete(shard);
  }

  receive(): void {
    const [dice, source] = [this.#dice, this.#source];
    const { id: move, life, floor, isOver } = source.draw(dice);
    const [number, byte] = [dice.oneIn(6) ? dice.between(0, 2) : 1, dice.between(0, 6)];
    const header = { from: 'a', move, life, floor, attempt: number, bytes: Uint8Array.of(byte) };
    const known = isOver || this.#lost === 'a' ? 'over' : source.outcomes.get(move);
    const staged = source.staged.get(move);
    const bytes = staged?.attempt === number ? staged.bytes : new Map<number, number>();
    if (!dice.oneIn(3)) {
      const place = dice.between(0, bytes.size);
      const verdict = known ?? (number < (staged?.attempt ?? 0) ? 'over' : 'staged');
      if (verdict === 'staged')
        source.staged.set(move, { attempt: number, bytes: bytes.set(place, byte) });
      return this.#control({ order: 'stage', ...header, place }, verdict);
    }
    const [range, missing] = [drawRange(dice, shardCount), dice.pick([0, 0, 0, 1])];
    const isWelcome =
      ['unplanned', 'active'].includes(this.#phase) &&
      !shardsIn([range]).some((shard) => this.#owned.has(shard));
    if (!known && !missing) source.outcomes.set(move, isWelcome ? 'taken' : 'refused');
    const verdict = known ?? source.outcomes.get(move) ?? 'incomplete';
    this.#control(
      { order: 'decide', ...header, ...range, pieces: bytes.size + 1 + missing },
      verdict,
    );
    const chunks = !known && verdict === 'taken' ? [...bytes.values(), byte] : [];
    checkSame('the installed chunks', this.#replica.taken.splice(0), chunks);
    if (chunks.length > 1) checkSame('the prepared chunks', this.#replica.prepared, chunks);
    if (chunks.length > 0) for (const shard of shardsIn([range])) this.#owned.add(shard);
  }

  follow(): void {
    this.#phase = this.#dice.pick(['active', 'active', 'active', 'leaving', 'paused', 'removed']);
    if (this.#dice.oneIn(6)) this.#lost ??= this.#dice.pick(['a', 'c']);
    const groups: Record<string, []> = { a: [], b: [], c: [], p: [] };
    if (this.#phase === 'leaving' || this.#phase === 'removed') delete groups.b;
    delete groups[this.#lost ?? ''];
    const configuration = {
      number: this.#entry.index,
      planner: 'p',
      groups,
      ranges: [{ first: 0, last: shardCount - 1, group: 'p' }],
      ...(this.#phase === 'leaving' && { leaving: { b: [] } }),
      ...(this.#phase === 'paused' && { seeking: 1 }),
      ...(this.#lost && { lost: { [this.#lost]: [] } }),
    };
    this.#control({ order: 'follow', configuration }, 'followed');
  }

  batch(): void {
    const [commands, isDivisible] = [this.#drawCommands(), this.#dice.oneIn(2)];
    const command = { order: 'run', commands, ...(isDivisible && { isDivisible }) } as const;
    const verdict = this.#objection(commands);
    if (verdict) return this.#transact(command, { verdict });
    const count = (isDivisible && commands.findIndex(({ kind }) => kind === 'costly') + 1) || 9;
    const runs = commands.slice(0, count);
    this.#transact(command, { verdict: 'decided', isDone: true, answers: answersTo(runs) }, runs);
  }

  begin(): void {
    const isMalformed = this.#dice.oneIn(5);
    const groups = this.#dice.pick(isMalformed ? ['b', 'bb', 'ab', 'bdc'] : ['bc', 'bcd']);
    const parts = groups.split('').map((group) => ({ group, commands: this.#drawCommands() }));
    const [{ commands }, { index: transaction, at }] = [parts[0]!, this.#entry];
    const verdict = isMalformed ? 'malformed' : this.#objection(commands);
    if (verdict) return this.#transact({ order: 'begin', parts }, { verdict });
    this.#locks.push({ from: 'b', transaction, at, commands });
    this.#begun.push(transaction);
    const floor = this.#locks.find(({ from }) => from === 'b')!.transaction;
    this.#transact({ order: 'begin', parts }, { verdict: 'begun', transaction, floor });
  }

  close(): void {
    const [transaction, isDone] = [this.#dice.pick(this.#begun.slice(-3)), !this.#dice.oneIn(3)];
    const answers = this.#dice.pick([undefined, { c: [] }]);
    const command = { order: 'close', transaction, isDone, answers } as const;
    const commands = this.#unlock('b', transaction);
    if (!commands)
      return this.#transact(command, this.#closed.get(transaction) ?? { isDone: undefined });
    const outcome = { isDone, answers: { ...answers, ...(isDone && { b: answersTo(commands) }) } };
    if (answers !== undefined) this.#closed.set(transaction, outcome);
    this.#transact(command, outcome, isDone ? commands : []);
  }

  /** The group decides the transactions of `a` with even ids, and votes on the others. */
  participate(): void {
    const [dice, origin, commands] = [this.#dice, this.#origin, this.#drawCommands()];
    const { id: transaction, life, floor, isOver, isNewLife } = origin.draw(dice);
    this.#locks = this.#locks.filter(
      (lock) => lock.from === 'b' || (!isNewLife && lock.transaction >= origin.floor),
    );
    const order = dice.oneIn(3) ? 'end' : (['decide', 'hold'] as const)[transaction % 2]!;
    const commits = !dice.oneIn(4);
    const command = {
      order,
      from: 'a',
      transaction,
      life,
      floor,
      commands,
      isReady: commits,
      isDone: commits,
    } as const;
    if (isOver) return this.#transact(command, { verdict: 'over' });
    const [known, objection] = [origin.outcomes.get(transaction), this.#objection(commands)];
    if (order === 'hold') {
      const isRepeated =
        known || this.#locks.some((it) => it.from === 'a' && it.transaction === transaction);
      if (!isRepeated && !objection) this.#locks.push({ ...command, at: this.#entry.at });
      return this.#transact(command, { verdict: isRepeated ? 'held' : (objection ?? 'held') });
    }
    if (order === 'decide' && !known && commits && objection === 'busy')
      return this.#transact(command, { verdict: 'busy' });
    const isDone = commits && (order === 'end' || !objection);
    const prepared = order === 'end' ? this.#unlock('a', transaction) : commands;
    const runs = isDone && !known ? prepared : undefined;
    const outcome = known ?? { isDone, answers: runs && answersTo(runs) };
    origin.outcomes.set(transaction, outcome);
    this.#transact(command, order === 'end' ? { answers: outcome.answers } : outcome, runs);
  }

  restore(): void {
    const [dice, from, to] = [this.#dice, this.#replica, this.#spare];
    from.state = dice.list(0, 14, () => dice.between(0, 200));
    const chunks = [...from.group.snapshot()].flatMap((chunk) => {
      const cut = dice.between(0, 14);
      return [chunk.subarray(0, cut), chunk.subarray(cut)];
    });
    to.group.restore(chunks);
    checkSame('the restored state', to.state, from.state);
    checkSame('the restored status', to.group.shardStatus(), from.group.shardStatus());
    [this.#replica, this.#spare, this.#isTracking] = [to, from, false];
    this.#invalidate(allShards);
    this.#checkWatches(({ id }) => id);
  }

  checkState(): void {
    const { group, serves, servesAll } = this.#replica;
    const status = group.query!(codec.statusQuery) as ShardStatus;
    checkFields('the status', status, { owned: rangesOf(this.#owned), open: this.#moves });
    for (const shard of allShards) {
      const holder = status.transactions?.find(({ shards }) => shards.includes(shard));
      const { from, transaction, at } = this.#lockOf(shard) ?? {};
      if (holder || from) checkFields('a lock', holder, { from, transaction, at });
      check(from !== 'b' || holder!.groups![1] === 'c', 'a lock names no participants');
      check(serves(shard) === !this.#ownership(shard), 'the machine is misinformed about', shard);
    }
    checkSame('serving all shards', servesAll(), !this.#redirect({ shards: allShards }, false));
    if (servesAll()) this.#invalidate(allShards);
    checkSame(
      'the validation of reads',
      codec.readings!.readAnswer(group.query!(codec.readings!.query(this.#readings))),
      this.#readings.map((reading) => reading.isValid && !this.#redirect(reading, true)),
    );
    this.#checkWatches(() => undefined);
  }

  #checkWatches(endingOf: (request: Request) => unknown): void {
    this.#watches = this.#watches.filter(({ request, replica, ends }) => {
      if (replica !== this.#replica) return true;
      const ending = this.#moveRedirect(request) ?? endingOf(request);
      checkSame('the end of a watch', ends, ending ? [ending] : []);
      checkSame('whether the machine keeps a watch', replica.watches.has(request.id), !ending);
      return !ending;
    });
  }

  #control(order: ShardOrder, verdict: string): void {
    const [command, { at }] = [codec.order(order), this.#entry];
    check(this.#replica.group.isUrgent!(command), 'a control command is not urgent');
    check(this.#replica.predict(command).isBarrier === true, 'a control command is no barrier');
    checkFields(`the result of ${order.order}`, this.#apply(command, []), { verdict });
    checkSame('the time after a control command', this.#replica.timeMs, at);
    this.#locks = this.#locks.filter(({ from }) => from !== this.#lost);
    if (this.#lost === 'a') this.#origin.outcomes.clear();
  }

  #transact(
    step: TransactionCommand<Request, unknown>,
    expected: object,
    runs: readonly Request[] = [],
  ): void {
    const [command, { at }, replica] = [
      codec.transactions!.order(step),
      this.#entry,
      this.#replica,
    ];
    const isUrgent =
      step.order === 'run'
        ? step.commands.every(({ kind }) => kind === 'urgent')
        : step.order !== 'begin';
    checkSame(`the urgency of ${step.order}`, replica.group.isUrgent!(command), isUrgent);
    const { commands, isDivisible } = replica.predict(command);
    checkSame('the foreseen calls', commands.slice(0, runs.length + 1), [undefined, ...runs]);
    checkSame('a foreseen early end', isDivisible, 'isDivisible' in step);
    const result = codec.transactions!.readAnswer(this.#apply(command, runs));
    checkFields(`the result of ${step.order}`, result, expected);
    checkSame(
      'the prepared commands',
      replica.prepared.slice(0, runs.length),
      runs.map(({ id }) => id),
    );
    checkSame('the time after a step of a transaction', replica.timeMs, at);
  }

  #apply(command: unknown, runs: readonly Request[]): unknown {
    const [{ group, applied }, entry] = [this.#replica, this.#entry];
    this.#isTracking = !this.#replica.servesAll() && this.#owned.size > 0;
    group.slicing!.prepare(command, entry.index, entry.at);
    const result = attempt(() => group.apply(command, { ...entry }));
    checkSame(
      'the commands that ran',
      applied.splice(0),
      runs.map(({ id }) => id),
    );
    this.#invalidate(runs.filter(({ kind }) => kind !== 'read').flatMap(shardsOf));
    entry.index++;
    entry.at += this.#dice.pick([0, 0, 250]);
    return result;
  }

  #drawRequest(): Request {
    const dice = this.#dice;
    const kind = dice.pick(
      dice.oneIn(3) ? ['throws', 'costly', 'unmet', 'urgent'] : ['write', 'read'],
    );
    return {
      id: ++this.#lastId,
      kind,
      shards: dice.oneIn(12) ? 'all' : dice.subset(1, 2, allShards),
    };
  }

  #drawCommands(): Request[] {
    return this.#dice.list(1, 2, () => this.#drawRequest());
  }

  #invalidate(shards: readonly number[]): void {
    for (const it of this.#readings) it.isValid &&= !it.shards.some((n) => shards.includes(n));
  }

  #unlock(from: string, transaction: number): readonly Request[] | undefined {
    const lock = this.#locks.find((it) => it.from === from && it.transaction === transaction);
    this.#locks = this.#locks.filter((other) => other !== lock);
    return lock?.commands;
  }

  #lockOf(shard: number, ignoresReads = false): Lock | undefined {
    const isLocking = (it: Request) =>
      shardsOf(it).includes(shard) && !(ignoresReads && it.kind === 'read');
    return this.#locks.find(({ commands }) => commands.some(isLocking));
  }

  #ownership(shard: number): string | undefined {
    if (this.#phase === 'removed' || !this.#owned.has(shard)) return 'moved';
    return this.#moves.some(({ first, last }) => first <= shard && shard <= last)
      ? 'busy'
      : undefined;
  }

  #moveRedirect({ shards }: Pick<Request, 'shards'>): string | undefined {
    if (this.#phase === 'removed') return 'moved';
    return [...(shards === 'all' ? this.#owned : shards)]
      .map((it) => this.#ownership(it))
      .find(Boolean);
  }

  #redirect(request: Pick<Request, 'shards'>, isQuery: boolean): string | undefined {
    const isLocked = shardsOf(request).some((it) =>
      this.#lockOf(it, isQuery && !this.#traits.ages),
    );
    return isLocked ? 'busy' : this.#moveRedirect(request);
  }

  /** Returns why the group cannot vote for these commands, if it cannot. */
  #objection(commands: readonly Request[]): string | undefined {
    const causes = commands.flatMap(({ shards }) =>
      shards === 'all' ? 'malformed' : shards.map((it) => this.#redirect({ shards: [it] }, false)),
    );
    if (commands.some(({ kind }) => kind === 'unmet')) causes.push('refused');
    return causes.find(Boolean)?.replace('moved', 'refused');
  }
}
