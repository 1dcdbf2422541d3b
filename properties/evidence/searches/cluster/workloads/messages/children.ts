/**
 * Parents spawn and stop child instances. Meanwhile both sides fail, pause and are forgotten. A
 * deploy changes the unit of their payloads. Most runs also have the programs of `credits.ts` and
 * `asks.ts`.
 */

import { assign, createMachine, enqueueActions, raise } from 'xstate';
import type { ActorAdmin } from '../../../../../../services/platform/operations/admin/actorAdmin.js';
import { actorAdmin } from '../../../../../../services/replicated/admin/createActorAdmin.js';
import { parseAddress } from '../../../../../../services/replicated/model/state/instance.js';
import { type Replicated, replicate } from '../../../../../../services/replicated/replicate.js';
import { instance } from '../../../../../../services/replicated/step/messages/instanceLogic.js';
import { sendToInstance } from '../../../../../../services/replicated/step/messages/sendToInstance.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import { Violated } from '../../../../../../testSupport/runs/programChecks.js';
import type { HostCluster } from '../../hostCluster.js';
import type { Workload, World } from '../../world.js';
import { askLaw, askMachines, playAsks } from './asks.js';
import { CreditRun, creditLaw, creditMachines } from './credits.js';

export const linkLaws = {
  /** A parent gets one outcome for each child that it has not stopped, and it is that child's. */
  outcomes: 'Children Report Once',
  /** A child is told or stopped if, and only if, its parent has stopped it or is gone. */
  cancellations: 'Stopped Children Are Told',
  /** The output of a child that has missed its cancellation is taken or kept, once. */
  lateOutputs: 'Late Outputs Return',
  /** An output that waits in an inbox is not overtaken by a later deadline. */
  order: 'Inboxes Keep the Order of Time',
  /** A message with `create: false` returns instead of creating its receiver. */
  missing: 'Messages Need Not Create',
} as const;

/** `waits`: until its parent sends `finish`. `collides`: its key is that of another instance. */
const jobKinds = [
  'ends',
  'ends',
  'endsAtOnce',
  'waits',
  'waits',
  'fails',
  'throws',
  'collides',
] as const;
const parentKeys = ['a', 'b', 'c'];
const earlyParentKey = 'd';

interface Job {
  readonly id: string;
  readonly kind: (typeof jobKinds)[number];
  readonly parent: string;
  readonly ms: number;
  /** After this time, the parent stops the child. */
  readonly deadlineMs: number | undefined;
  /** The outcomes that the faults of the run explain. */
  readonly expected: Set<string>;
}

const codes: Partial<Record<Job['kind'], string>> = {
  fails: 'INSTANCE_FAILED',
  throws: 'INSTANCE_FAILED',
  collides: 'INSTANCE_EXISTS',
};

/** Each payload names the version that it is meant for. Events create the `others`. */
function linkMachines(
  version: number,
  isBroken: () => boolean,
  cleansUp: boolean,
  others: object,
): Replicated<any> {
  const crash: any = assign(() => {
    if (isBroken()) throw new Error('broken');
    return {};
  });
  const child = createMachine({
    context({ input }: any) {
      if (input.kind === 'throws') throw new Error('bad input');
      return { ...input, isConverted: input.version === version };
    },
    initial: 'working',
    on: cleansUp ? { '@cancelled': '.cleaning' } : {},
    states: {
      working: {
        entry: raise({ type: 'due' }, { delay: ({ context }) => context.ms }),
        always: { guard: ({ context }) => context.kind === 'endsAtOnce', target: 'done' },
        on: {
          finish: 'done',
          due: [
            { guard: ({ context }) => context.kind === 'ends', target: 'done' },
            { guard: ({ context }) => context.kind === 'fails', target: 'done', actions: crash },
          ],
        },
      },
      cleaning: { after: { 20: 'cancelled' } },
      cancelled: { type: 'final' },
      done: { type: 'final' },
    },
    output: ({ context }) => ({ id: context.isConverted ? context.id : 'old input', version }),
  });
  const close = (outcomeOf: (event: any) => string): any => ({
    actions: enqueueActions(({ context, event, enqueue }: any) => {
      const { actorId: id } = event;
      enqueue.assign({ jobs: { ...context.jobs, [id]: [...context.jobs[id], outcomeOf(event)] } });
      enqueue.stopChild(id);
    }),
  });
  const isOpen = ({ context, event }: any): boolean => context.jobs[event.actorId]?.length === 0;
  const actors = {
    computed: instance('child', ({ input }) => input.id),
    generated: instance('child'),
    fixed: instance('child', 'taken'),
  };
  const parent = createMachine(
    {
      context: { jobs: {}, late: [] as string[], unreturned: 0 },
      on: {
        spawn: {
          actions: enqueueActions(({ context, event: { job: input }, enqueue }: any) => {
            enqueue.assign({ jobs: { ...context.jobs, [input.id]: [] } });
            enqueue.spawnChild(input.kind === 'collides' ? 'fixed' : input.keyForm, {
              id: input.id,
              input: { ...input, version },
            });
            if (input.deadlineMs !== undefined)
              enqueue.raise({ type: 'expire', actorId: input.id }, { delay: input.deadlineMs });
          }),
        },
        stop: { guard: isOpen, ...close(() => 'stopped') },
        expire: { guard: isOpen, ...close(() => 'expired') },
        finish: {
          guard: isOpen,
          actions: enqueueActions(({ event, enqueue }: any) =>
            enqueue.sendTo(event.actorId, event),
          ),
        },
        'xstate.done.actor.*': close(({ output }) =>
          output.version === version ? output.id : 'old output',
        ),
        'xstate.error.actor.*': close(({ error }) => error.code),
        break: { actions: raise({ type: 'crash' }, { delay: 1 }) },
        crash: { actions: crash },
        probe: {
          actions: [
            assign({ unreturned: ({ context }) => context.unreturned + 1 }),
            sendToInstance(
              'parent',
              ({ event }: any) => event.actorId,
              { type: 'ping' },
              { create: false },
            ),
          ],
        },
        '@undelivered': {
          guard: ({ event }: any) => event.event.type === 'ping' && event.reason === 'missing',
          actions: assign({ unreturned: ({ context }) => context.unreturned - 1 }),
        },
        // The outputs of the other jobs must become dead letters.
        '@lateOutput': {
          guard: ({ event }: any) => /[02468]$/u.test(event.output.id),
          actions: assign({
            late: ({ context, event }: any) => [...context.late, event.output.id],
          }),
        },
      },
    },
    { actors },
  );
  const convert = (old: any): object => ({ ...old, version: old.version + 1 });
  const migratePayloads = {
    child: { input: convert },
    parent: { actors: { computed: { output: convert }, generated: { output: convert } } },
  };
  const create = Object.fromEntries(Object.keys(others).map((name) => [name, true]));
  return replicate(
    { parent, child, ...others },
    { create, ...(version > 1 && { version, migratePayloads }) },
  );
}

export function childWorkload(dice: Dice, isAlone: boolean, given?: object): Workload {
  const { hasCredits, hasAsks } = {
    hasCredits: isAlone || !dice.oneIn(3),
    hasAsks: true,
    ...given,
  };
  const credits = new CreditRun();
  const others = hasCredits
    ? { ...creditMachines(() => credits.isBroken), ...(hasAsks && askMachines()) }
    : {};
  const cleansUp = !dice.oneIn(3);
  let run: LinkRun | undefined;
  const code = (edition: number) =>
    linkMachines(edition + 1, () => run?.isBroken ?? true, cleansUp, others);
  const play = (world: World) => (run = new LinkRun(world, code(0))).play();
  if (!hasCredits) return { code, programs: { [linkLaws.outcomes]: play } };
  return {
    code,
    onStart: (process) => credits.observe(process),
    programs: {
      [linkLaws.outcomes]: play,
      [creditLaw]: (world) => credits.play(world, code(0)),
      ...(hasAsks && { [askLaw]: (world: World) => playAsks(world, code(0)) }),
    },
  };
}

class LinkRun {
  isBroken = true;
  readonly #world: World;
  readonly #dice: Dice;
  readonly #cluster: HostCluster;
  readonly #admin: ActorAdmin;
  readonly #code: Replicated<any>;
  readonly #jobs: Job[] = [];
  readonly #pending: Promise<unknown>[] = [];
  readonly #forgottenParents = new Set<string>();
  /** The jobs whose output has reached the parent's inbox before their deadline. */
  readonly #timelyJobs = new Set<string>();

  constructor(world: World, code: Replicated<any>) {
    [this.#world, this.#dice, this.#cluster, this.#code] = [world, world.dice, world.cluster, code];
    this.#admin = actorAdmin(world.connection);
  }

  async play(): Promise<void> {
    const [cluster, dice] = [this.#cluster, this.#dice];
    const input = { kind: 'waits', ms: 0 };
    await this.#code.actor(this.#world.connection, 'child', 'taken').start({ input });
    // This parent fails just before an output and its deadline, which then both wait.
    this.#spawn({ parent: earlyParentKey, kind: 'ends', ms: 100, deadlineMs: 300 });
    this.#pending.push(this.#send(earlyParentKey, { type: 'break' }));
    for (let count = dice.between(15, 40); count > 0; count--) await this.#act();
    await Promise.all([...this.#pending, this.#world.healed]);
    // After this read, the latest leaders have all earlier steps.
    await cluster.contextsOf('parent');
    this.isBroken = false;
    await cluster.until(linkLaws.outcomes, () => this.#finish());
    await cluster.until(linkLaws.cancellations, () => this.#findActiveChild());
    await cluster.until(linkLaws.missing, () => this.#findLostProbe());
    await cluster.until(linkLaws.lateOutputs, () => this.#findLostOutput());
    this.#check();
  }

  async #act(): Promise<void> {
    const [cluster, dice] = [this.#cluster, this.#dice];
    if (this.#jobs.length === 1 || dice.oneIn(2)) this.#spawn();
    const job = dice.pick(this.#jobs.slice(-4));
    const [child, parent] = [
      { machine: 'child', key: this.#childOf(job.id)?.name.key ?? job.id },
      { machine: 'parent', key: job.parent },
    ];
    const either = dice.pick([child, parent]);
    const actions = {
      send: () =>
        this.#send(job.parent, { type: dice.pick(['finish', 'probe', 'break']), actorId: job.id }),
      stop: () => {
        job.expected.add('stopped');
        return this.#send(job.parent, { type: 'stop', actorId: job.id });
      },
      forget: () => {
        if (either === child) job.expected.add('INSTANCE_FORGOTTEN');
        else this.#forgottenParents.add(job.parent);
        return this.#admin.forget(either);
      },
      pause: () => this.#admin.pause(either),
      resume: () => this.#admin.resume(parent),
    };
    await cluster.sleep(dice.pick([0, 10, 50]));
    this.#pending.push(
      dice
        .pick<() => Promise<unknown>>([...Object.values(actions), actions.send])()
        .catch(String),
    );
    await cluster.sleep(dice.pick([0, 10, 100]));
  }

  #spawn({ parent = this.#dice.pick(parentKeys), ...fields }: Partial<Job> = {}): void {
    const dice = this.#dice;
    const job = {
      id: `job${this.#jobs.length}`,
      kind: dice.pick(jobKinds),
      ms: dice.pick([1, 100, 800]),
      deadlineMs: dice.pick([undefined, 100, 300, 1_000]),
      keyForm: dice.pick(['computed', 'generated']),
      ...fields,
    };
    const expected = new Set([codes[job.kind] ?? job.id]);
    // It may get `finish`, or the repair, before it fails.
    if (job.kind === 'fails') expected.add(job.id);
    if (job.deadlineMs !== undefined) expected.add('expired');
    this.#jobs.push({ ...job, parent, expected });
    this.#pending.push(this.#send(parent, { type: 'spawn', job }));
  }

  #send(key: string, event: any): Promise<unknown> {
    return this.#code.actor(this.#world.connection, 'parent', key).execute(event).catch(String);
  }

  #instancesOf(machine: string) {
    return this.#cluster.instances
      .filter(({ address }) => address.startsWith(`${machine}/`))
      .map((it) => ({ ...it, name: parseAddress(it.address), state: JSON.parse(it.text) }));
  }

  #childOf(jobId: string) {
    return this.#instancesOf('child').find(({ state }) => state.context.id === jobId);
  }

  /** Repairs all instances, and lets the waiting children end. Returns what is still open. */
  async #finish(): Promise<string | undefined> {
    let problem = this.#cluster.unfinishedMove;
    this.#findTimelyJobs();
    for (const { name, pause, failure } of ['child', 'parent'].flatMap((it) =>
      this.#instancesOf(it),
    )) {
      if (pause === undefined && failure === undefined) continue;
      problem = `${name.key} cannot be repaired`;
      await this.#admin[pause ? 'resume' : 'retry'](name).catch(String);
    }
    for (const { name, state } of this.#instancesOf('parent')) {
      for (const { id, kind } of this.#jobs.filter(
        (it) => state.context.jobs[it.id]?.length === 0,
      )) {
        problem = `${name.key} has no outcome of ${id}, which ${kind}`;
        if (kind === 'waits') await this.#send(name.key, { type: 'finish', actorId: id });
      }
    }
    return problem;
  }

  #findTimelyJobs(): void {
    for (const parent of this.#instancesOf('parent')) {
      const inbox = this.#cluster.groups.flatMap((it) =>
        this.#cluster.storeOf(it).outbox.inboxes.of(parent.address),
      );
      for (const { event, dueMs } of (parent.failure ?? parent).timers) {
        const id: string = Object(event).actorId;
        if (inbox.some((it) => JSON.parse(it.event).output?.id === id && it.atMs! < dueMs))
          this.#timelyJobs.add(id);
      }
    }
  }

  /** A parent that is forgotten takes its record with it. */
  #findLostOutput(): string | undefined {
    for (const { address, name, state } of this.#instancesOf('parent')) {
      if (this.#forgottenParents.has(name.key)) continue;
      const { jobs } = state.context;
      const kept = this.#cluster.groups
        .map((group) => this.#cluster.storeOf(group))
        .flatMap((store) => (store.isServed(address) ? store.outbox.deadLetters.of(address) : []));
      const late = [...state.context.late, ...kept.map((it) => JSON.parse(it.event).output?.id)];
      for (const id of Object.keys(jobs)) {
        const child = this.#childOf(id);
        const count = late.filter((it: string) => it === id).length;
        const isLate = child?.state.value === 'done' && jobs[id][0] !== id;
        if (count > 0) this.#world.reach('a child: late');
        if (child !== undefined && count !== Number(isLate))
          return `${id} is ${child.state.value} after ${jobs[id]}, and returned ${count} times`;
      }
    }
    return undefined;
  }

  #findActiveChild(): string | undefined {
    const child = this.#instancesOf('child').find(
      ({ name, state }) => (state.status === 'active') !== (name.key === 'taken'),
    );
    return child && `${child.address} is in ${child.state.value}`;
  }

  #findLostProbe(): string | undefined {
    const parent = this.#instancesOf('parent').find(
      ({ name, state }) =>
        state.context.unreturned > 0 || ![...parentKeys, earlyParentKey].includes(name.key),
    );
    return parent && `${parent.address} has ${parent.text}`;
  }

  #check(): void {
    const outcomes = Object.assign(
      {},
      ...this.#instancesOf('parent').map((it) => it.state.context.jobs),
    );
    for (const { id, kind, parent, expected } of this.#jobs) {
      const outcome: string | undefined = outcomes[id]?.join();
      if (outcome !== undefined && !expected.has(outcome))
        throw new Violated(linkLaws.outcomes, `${id}, which ${kind}, has the outcome ${outcome}`);
      if (this.#timelyJobs.has(id)) {
        this.#world.reach('a child: timely');
        if (outcome === 'expired')
          throw new Violated(linkLaws.order, `the deadline of ${id} has overtaken its output`);
      }
      this.#world.reach(`a child: ${outcome === id ? 'output' : (outcome ?? 'none')}`);
      // All children have finished, so one that is still in its first state was stopped.
      const value: unknown = this.#childOf(id)?.state.value;
      if (value !== 'cancelled' && value !== 'working') continue;
      this.#world.reach(`a child: ${value === 'working' ? 'ended by force' : 'cancelled'}`);
      if (
        outcome === undefined
          ? !this.#forgottenParents.has(parent)
          : !['stopped', 'expired'].includes(outcome)
      )
        throw new Violated(
          linkLaws.cancellations,
          `${id} was cancelled, and has the outcome ${outcome}`,
        );
    }
  }
}
