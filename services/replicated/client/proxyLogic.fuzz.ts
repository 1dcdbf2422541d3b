/**
 * Uses instances through a native client, with or without batching, or through a web client: bursts
 * of events, concurrent calls, calls that meet a script of faults, and instances that end or fail.
 *
 * A list of numbers for each instance predicts what is stored, what each actor sees and emits, and
 * each call's outcome. Only running actors keep requests open.
 */

import { type AnyActor, type AnyStateMachine, createActor } from 'xstate';
import { RaftError } from '../../../actors/raftError.js';
import { drawBudgets, overrideLimits } from '../../../testSupport/actorProbes/limitOverrides.js';
import { type Dice } from '../../../testSupport/runs/dice.js';
import { check, checkEqual, outcomeOf } from '../../../testSupport/runs/programChecks.js';
import { decodeRejection } from '../model/rejectionCodec.js';
import { storedKindOf } from '../model/state/commandCodec.js';
import { replicate } from '../replicate.js';
import { InstantGroup, viaJson } from '../testSupport/instantGroup.fixture.js';
import { tallyChart } from '../testSupport/tallyMachine.fixture.js';
import { type Fetch } from '../web/platform.js';
import { HttpEndpoint } from '../web/server/httpEndpoint.js';
import { createWebClient, type WebClient } from '../web/webClient.js';
import { MemoryExchange } from '../web/webHandler.fuzz.js';
import { createEndpoint } from '../web/webHandler.js';
import { type ActorConnection } from './followChanges.js';
import { type ReplicatedLogic } from './replicatedLogic.js';

/** What happens to one attempt of a web client. A number is the status of a proxy. */
type Fate = 'served' | 'refused' | 'reset' | 'silent' | 'overloaded' | number;

const proxyCodes: Readonly<Record<string, string>> = {
  401: 'RAFT_FORBIDDEN',
  403: 'RAFT_FORBIDDEN',
  404: 'RAFT_BAD_REQUEST',
  413: 'RAFT_TOO_LARGE',
};
const passingFates = ['refused', 'reset', 'silent', 'overloaded', 'overloaded', 200, 502] as const;

interface Watcher {
  readonly key: string;
  readonly actor: AnyActor;
  /** The value and the items that the actor shows while its instance is missing. */
  readonly whileMissing: readonly unknown[];
  readonly seen: { added: number[]; rejected: number[] };
  readonly expected: Watcher['seen'] & { status: string };
}

class ProxyClient {
  readonly #dice: Dice;
  readonly #machines = replicate({ m: tallyChart }, { create: { m: true } });
  readonly #group = new InstantGroup(this.#machines);
  readonly #native: ActorConnection;
  readonly #endpoint: HttpEndpoint;
  readonly #web: WebClient | undefined;
  readonly #items = new Map<string, number[]>();
  readonly #watchers = new Set<Watcher>();
  /** The fates of the next requests of each kind. The last one lasts. */
  readonly #fates: Record<string, Fate[]> = {};
  /** The errors of the next requests to the group. */
  readonly #errors: Record<'execute' | 'query', Error[]> = { execute: [], query: [] };
  readonly #hosts: string[] = [];
  #status = 'idle';
  #openCount = 0;
  #count = 0;

  constructor(dice: Dice) {
    const { connection, clock } = this.#group;
    const faulty = (method: 'execute' | 'query') => async (request: never, options?: object) => {
      if (this.#errors[method].length > 0) throw this.#errors[method].shift()!;
      if (storedKindOf(request) === 'batch' && dice.oneIn(4))
        throw new RaftError('RAFT_TOO_LARGE', 'notDone', 'too large');
      return connection[method](request, options);
    };
    this.#dice = dice;
    this.#native = {
      ...connection,
      isDirect: dice.oneIn(2),
      execute: faulty('execute'),
      query: faulty('query'),
    };
    this.#endpoint = createEndpoint(this.#machines, this.#native, {
      authorize: ({ key }) => key !== 'hidden',
      view: ({ snapshot }) => snapshot,
      emitted: ({ event }) => event,
      limits: { responseBytesMax: dice.pick([1, 100_000]), actorsMax: 2 },
    });
    const random = { integer: (below: number) => dice.between(0, Math.ceil(below) - 1) };
    if (!dice.oneIn(3))
      this.#web = createWebClient(['http://a.test', 'http://b.test'], {
        clock,
        random,
        fetch: this.#fetch,
      });
    this.#web?.onStatus((status) => (this.#status = status));
  }

  readonly #fetch: Fetch = async (url, { body, signal }) => {
    const { op } = JSON.parse(body);
    const fates = this.#fates[op] ?? ['served'];
    const fate = fates.length > 1 ? fates.shift()! : fates[0]!;
    if (op === 'send') this.#hosts.push(url);
    if (typeof fate === 'number') return { status: fate, text: async () => '{"at":0}' };
    if (fate === 'overloaded')
      return {
        status: 503,
        text: async () => '{"error":{"code":"RAFT_OVERLOADED","outcome":"notDone"}}',
      };
    const exchange = new MemoryExchange({ text: body });
    signal.addEventListener('abort', () => exchange.disconnect());
    if (op === 'send' && this.#dice.oneIn(2))
      await new Promise<void>((resolve) => this.#group.clock.defer(resolve));
    this.#openCount++;
    if (fate !== 'refused' && !signal.aborted) await this.#endpoint.serve(exchange);
    this.#openCount--;
    if (fate === 'silent') await new Promise(() => {});
    if (fate !== 'served') throw new TypeError('fetch failed');
    return { status: exchange.status!, text: async () => exchange.text };
  };

  #logicOf(key: string, hasChart = this.#dice.oneIn(2)): ReplicatedLogic<AnyStateMachine> {
    const options = hasChart ? { chart: tallyChart } : {};
    return (this.#web?.actor('m', key, options) ??
      this.#machines.actor(this.#native, 'm', key)) as never;
  }

  #watchersOf(key: string): Watcher[] {
    return [...this.#watchers].filter((it) => it.key === key);
  }

  #add(key: string, n: number): void {
    this.#items.set(key, [...(this.#items.get(key) ?? []), n]);
    for (const { expected } of this.#watchersOf(key)) expected.added.push(n);
  }

  async step(): Promise<void> {
    const [dice, { clock }] = [this.#dice, this.#group];
    await this[
      dice.pick([
        'watch',
        'unwatch',
        'burst',
        'calls',
        'faultyCall',
        'faultyCall',
        'outage',
        'read',
        'end',
      ])
    ](dice.pick(['a', 'b']));
    await clock.pass();
    this.#compare();
  }

  #compare(): void {
    for (const key of 'ab')
      checkEqual(
        `the items of ${key}`,
        this.#group.stateOf(key)?.context.items,
        this.#items.get(key),
      );
    for (const watcher of this.#watchers) {
      const { status, context, value } = watcher.actor.getSnapshot();
      checkEqual('what an actor has seen', { ...watcher.seen, status }, watcher.expected);
      const items = this.#items.get(watcher.key);
      if (status === 'active')
        checkEqual(
          "an actor's state",
          [value, context.items],
          items ? ['open', items] : watcher.whileMissing,
        );
      else this.#watchers.delete(watcher);
    }
    const isWatching = this.#watchers.size > 0;
    if (this.#web)
      checkEqual(
        'the status and the open polls',
        [this.#status, this.#openCount],
        isWatching ? ['connected', 1] : ['idle', 0],
      );
    else checkEqual('the open watches', this.#group.watchCount, this.#watchers.size);
  }

  async watch(key: string): Promise<Watcher> {
    const input = key.length === 1 && this.#dice.oneIn(2) ? { items: [-1] } : undefined;
    const hasChart = this.#dice.oneIn(2);
    const actor: AnyActor = createActor(this.#logicOf(key, hasChart), { input });
    const watcher: Watcher = {
      key,
      actor,
      whileMissing: hasChart || !this.#web ? ['open', []] : [{}, undefined],
      seen: { added: [], rejected: [] },
      expected: { added: [], rejected: [], status: 'active' },
    };
    input?.items.push(-2);
    if (input && !this.#items.has(key)) this.#items.set(key, [-1]);
    actor.on('*', ({ type, n, event }: any) =>
      type === 'added' ? watcher.seen.added.push(n) : watcher.seen.rejected.push(event?.n),
    );
    actor.start();
    this.#watchers.add(watcher);
    await this.#group.clock.pass();
    return watcher;
  }

  /** A web actor beyond the rules or the limit fails alone. */
  async unwatch(key: string): Promise<void> {
    if (this.#dice.oneIn(3)) for (const it of 'ab') await this.watch(it);
    const isFull = this.#watchersOf('a').length > 0 && this.#watchersOf('b').length > 0;
    if (this.#web) (await this.watch(isFull ? 'third' : 'hidden')).expected.status = 'error';
    for (const { actor, expected } of this.#watchersOf(key).slice(0, 1))
      expected.status = actor.stop() && 'stopped';
  }

  async burst(key: string, closes = false): Promise<void> {
    const { actor, expected } = this.#watchersOf(key)[0] ?? (await this.watch(key));
    const types = this.#dice.list(0, this.#dice.oneIn(10) ? 80 : 4, () =>
      this.#dice.pick(['add', 'add', 'bad']),
    );
    const padding = 'x'.repeat(types.length < 5 && this.#dice.oneIn(8) ? 140_000 : 0);
    const unpackable = { type: 'add', n: 0, check };
    actor.send(unpackable);
    expected.rejected.push(0);
    for (const type of ['add', ...types, ...(closes ? ['close', 'late', 'late'] : [])]) {
      const event = { type, n: ++this.#count, padding };
      actor.send(event);
      if (type === 'add') this.#add(key, event.n);
      else if (type !== 'close') expected.rejected.push(event.n);
      event.n = -1;
    }
  }

  async calls(): Promise<void> {
    // Only the web client orders concurrent calls of one instance.
    const calls = this.#dice
      .subset(1, 5, (this.#web ? 'aaabb' : 'abcde').split(''))
      .map(async (key) => {
        const [n, snapshot, create] = [++this.#count, !this.#dice.oneIn(3), !this.#dice.oneIn(4)];
        const type = this.#items.has(key) && this.#dice.oneIn(4) ? 'bad' : 'add';
        const reason = create || this.#items.has(key) ? type === 'bad' && 'threw' : 'missing';
        if (!reason) this.#add(key, n);
        const expected = reason || [n, true, snapshot ? this.#items.get(key) : undefined];
        const call = this.#logicOf(key).execute(
          { type, n },
          { snapshot, create, id: this.#dice.pick([`${n}`, undefined]) },
        );
        checkEqual(
          'the result of a call',
          await call.then(
            (it) => [it.reply, it.handled, it.snapshot?.context.items],
            (error: RaftError) => error.reason,
          ),
          expected,
        );
      });
    await this.#group.clock.finish(Promise.all(calls));
  }

  /** A native call does not repeat a command that the servers have rejected. */
  async #callRejected(key: string): Promise<void> {
    this.#errors.execute = [decodeRejection({ error: 'not yet', reason: 'unsupported' })];
    const error = await this.#group.clock.errorOf(
      this.#logicOf(key).execute({ type: 'add', n: ++this.#count }, { timeoutMs: 1_000 }),
    );
    checkEqual('the reason of a rejected call', error?.reason, 'unsupported');
    this.#errors.execute = [];
  }

  async faultyCall(key: string): Promise<void> {
    if (this.#web === undefined) return this.#callRejected(key);
    const [dice, n, { clock }, controller] = [
      this.#dice,
      ++this.#count,
      this.#group,
      new AbortController(),
    ];
    const last = dice.pick<Fate>([
      'served',
      dice.pick([401, 403, 404, 413]),
      dice.pick(passingFates),
    ]);
    const fates = [...dice.list(0, 2, () => dice.pick(passingFates)), last];
    const isInDoubt = fates.some((it) => it !== 'overloaded' && !(it in proxyCodes));
    [this.#fates['send'], this.#hosts.length] = [[...fates], 0];
    const [startMs, aborts] = [clock.monotonicMs(), dice.oneIn(2)];
    if (aborts) clock.schedule(18_000, () => controller.abort(new RangeError('enough')));
    const call = this.#logicOf(key).execute(
      { type: 'add', n },
      { timeoutMs: 20_000, signal: controller.signal },
    );
    const code = proxyCodes[last] ?? (aborts ? 'RAFT_ABORTED' : 'RAFT_TIMEOUT');
    const outcome = isInDoubt ? 'unknown' : 'notDone';
    const failure = code === 'RAFT_ABORTED' && !isInDoubt ? 'RangeError' : `${code} ${outcome}`;
    checkEqual(
      `the outcome after ${fates.join()}`,
      await clock.finish(outcomeOf(call)),
      last === 'served' ? 'applied' : failure,
    );
    check(
      clock.monotonicMs() - startMs <= 20_000 && this.#hosts.length < 25,
      'a call ignores its timeout or its backoff',
    );
    check(
      this.#hosts.every((it, at) => it !== this.#hosts[at - 1]),
      'a retry goes to the same server',
    );
    if (fates.some((it) => it === 'served' || it === 'reset' || it === 'silent')) this.#add(key, n);
    delete this.#fates['send'];
  }

  /** Watchers get the changes that were made while their requests failed. */
  async outage(key: string): Promise<void> {
    const [dice, group] = [this.#dice, this.#group];
    if (this.#watchers.size === 0) await this.watch(key);
    const fates = dice.list(0, 2, () => dice.pick(passingFates));
    this.#fates['poll'] = [...fates, 'served'];
    if (dice.oneIn(2)) group.elect();
    for (const n of dice.list(1, 3, () => ++this.#count)) {
      group.send(key, 'add', { n });
      this.#add(key, n);
      await group.clock.pass();
    }
    if (this.#web && fates.length === 2 && fates[0] === 'refused' && this.#fates['poll'].length < 3)
      checkEqual('the status after a failed poll', this.#status, 'reconnecting');
    await group.clock.pass(fates.length > 0 ? 60_000 : 1_000);
  }

  /** A read starts an actor at the current state, also after it was persisted. */
  async read(key: string): Promise<void> {
    const [logic, items, { clock }] = [this.#logicOf(key), this.#items.get(key), this.#group];
    const { created } = await clock.finish(logic.start({ input: { items: [-3] } }));
    checkEqual('created', created, items === undefined);
    this.#items.set(key, items ?? [-3]);
    if (this.#web) this.#errors.query = [new RaftError('RAFT_TIMEOUT', 'notDone', 'an outage')];
    const read = await clock.finish(logic.read());
    const persisted = createActor(logic, { snapshot: read }).getPersistedSnapshot();
    for (const snapshot of [read, persisted, viaJson(persisted)]) {
      const it = createActor(logic, { snapshot }).getSnapshot();
      checkEqual(
        'a restored snapshot',
        [it.status, it.context.items, it.matches('open'), it.hasTag('open')],
        ['active', items ?? [-3], true, true],
      );
    }
    const wrong = this.#dice.pick([{ create: 1 }, { snapshot: 1 }]);
    for (const [call, error] of [
      [outcomeOf(logic.execute({ type: 'add' }, wrong as never)), 'TypeError'],
      [outcomeOf(logic.start({ create: false } as never)), 'RangeError'],
    ] as const)
      checkEqual('a call with a wrong option', await clock.finish(call), error);
  }

  async end(key: string): Promise<void> {
    const [way, { clock, connection }] = [
      this.#dice.pick(['close', 'crash', 'forget']),
      this.#group,
    ];
    await this.burst(key, way === 'close');
    await clock.pass();
    for (const { expected } of this.#watchersOf(key))
      expected.status = way === 'close' ? 'done' : 'error';
    if (way === 'crash') {
      this.#group.send(key, 'crash');
      if (!this.#web)
        for (const { expected } of this.#watchersOf(key))
          expected.rejected.push(undefined as never);
    }
    await clock.pass(1);
    const logic = this.#machines.actor(connection, 'm', key);
    await clock.finish<unknown>(way === 'crash' ? logic.retry() : logic.forget());
    if (way !== 'crash') this.#items.delete(key);
    checkEqual('exists', await logic.exists(), way === 'crash');
  }

  async close(): Promise<void> {
    if (this.#web === undefined) return;
    this.#fates['send'] = ['overloaded'];
    const call = (): Promise<string> => outcomeOf(this.#logicOf('a').execute({ type: 'add' }));
    const pending = call();
    await this.#group.clock.pass();
    this.#web.close();
    for (const it of [pending, call()])
      checkEqual(
        'a call of a closed client',
        await this.#group.clock.finish(it),
        'RAFT_STOPPED notDone',
      );
    await this.watch('late');
    for (const { expected } of this.#watchers) expected.status = 'error';
    this.#compare();
  }
}

export async function playProxyClients(dice: Dice): Promise<void> {
  const restoreLimits = overrideLimits(drawBudgets(dice));
  try {
    const client = new ProxyClient(dice);
    for (let count = dice.between(2, 8); count > 0; count--) await client.step();
    await client.close();
  } finally {
    restoreLimits();
  }
}
