/**
 * Deploys an edit of a chart with entry and exit actions, raised events, children and several
 * timers. Each of these writes its own tag into a ledger.
 *
 * Plain XState is the oracle: it runs the new chart from the start, with the same events. The
 * stored instance must finish with the same ledger, but for the tags that the plan says it skips.
 * Only the replacement of a fired timer, or a mix of moved and new entry actions, may be refused.
 * A new context field must be refused until `migrate` sets it, and so must a shift of two timers
 * with the same text if just one has fired.
 * The plan must also predict the rollback.
 */
import {
  type AnyStateMachine,
  assign,
  createActor,
  createMachine,
  raise,
  SimulatedClock,
  sendParent,
  sendTo,
  spawnChild,
} from 'xstate';
import type { Dice } from '../../../../testSupport/runs/dice.js';
import { check, checkEqual } from '../../../../testSupport/runs/programChecks.js';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import { findUnfitInstances } from '../../admin/findUnfitInstances.js';
import { replicate } from '../../replicate.js';
import { InstantGroup, viaJson } from '../../testSupport/instantGroup.fixture.js';
import type { Migrate } from '../machineVersions.js';

interface Action {
  readonly tag: string;
  readonly kind: 'assign' | 'raise' | 'raiseLater' | 'spawn' | 'sendTo';
}

interface State {
  readonly tag: string;
  readonly entry: Action[];
  readonly exit: Action[];
  readonly timers: { tag: string; delayMs: number }[];
  /** Whether it invokes a child whose input an entry action has assigned. */
  readonly hasJob: boolean;
  substate?: State;
  /** The delays of two more timers, whose actions are closures of one function. */
  twins?: readonly number[];
  /** A field that the state adds to the initial context. */
  field?: string;
}

/** Each region has two states, and the event `next` leads from one to the other and to the end. */
type Chart = State[][];

/** The age of the instance at the deploy, and the time in which all timers of a state fire. */
const [deployMs, restMs] = [1_000, 5_000];

/** Two of these are over at the deploy. No other timer has any of them. */
const twinDelays = [700, 900, 3_700, 3_900, 4_100];

/** Draws parts whose tags and delays are unique. */
class Parts {
  readonly #dice: Dice;
  #count = 0;

  constructor(dice: Dice) {
    this.#dice = dice;
  }

  tag(): string {
    return `<${++this.#count}>`;
  }

  timer(): State['timers'][number] {
    return { tag: this.tag(), delayMs: this.#dice.pick([0, 2 * deployMs]) + this.#count };
  }

  action(): Action {
    return {
      tag: this.tag(),
      kind: this.#dice.pick(['assign', 'raise', 'raiseLater', 'spawn', 'sendTo']),
    };
  }

  state(): State {
    const dice = this.#dice;
    return {
      tag: this.tag(),
      entry: dice.list(0, 3, () => this.action()),
      exit: dice.list(0, 1, () => this.action()),
      timers: dice.list(0, 3, () => this.timer()),
      hasJob: dice.oneIn(3),
    };
  }
}

const edits: Record<string, (parts: Parts, state: State, chart: Chart) => unknown> = {
  addRegion: (parts, _, chart) => chart.push([parts.state(), parts.state()]),
  addSubstate: (parts, state) => (state.substate = parts.state()),
  addSubstates: (parts, state) => (state.substate = { ...parts.state(), substate: parts.state() }),
  moveEntry: (parts, state) =>
    (state.substate = { ...parts.state(), hasJob: false, entry: state.entry.splice(-2) }),
  moveAndAddEntry: (parts, state) =>
    (state.substate = { ...parts.state(), entry: [...state.entry.splice(-1), parts.action()] }),
  addEntry: (parts, { entry }) => entry.push(parts.action()),
  removeEntry: (_, { entry }) => entry.pop(),
  addExit: (parts, { exit }) => exit.push(parts.action()),
  addTimer: (parts, { timers }) => timers.push(parts.timer()),
  removeTimer: (_, { timers }) => timers.pop(),
  replaceTimer: (parts, { timers }) => timers.splice(0, 1, parts.timer()),
  changeTimerAction: (parts, { timers: [it] }) => it && (it.tag = parts.tag()),
  addField: (parts, state) => (state.field = parts.tag()),
  shiftTwins: (_, state) =>
    (state.twins = state.twins!.map((ms) => twinDelays[twinDelays.indexOf(ms) + 1]!)),
  changeDelays: (parts, { timers }) => {
    for (const it of timers) it.delayMs = parts.timer().delayMs;
  },
};

const actors = {
  echo: createMachine({ on: { note: { actions: sendParent(({ event }) => event) } } }),
  job: createMachine({
    entry: sendParent(({ event }) => ({ type: 'note', tag: Object(event).input })),
  }),
};

const write = (tag?: string): unknown =>
  assign(({ context, event }: any) => ({ ledger: [...context.ledger, tag ?? event.tag] }));

function machineOf(chart: Chart, isChild: boolean): AnyStateMachine {
  const actions: Record<string, unknown> = {};
  const nameOf = ({ tag, kind }: Action, receiver = 'echo'): string => {
    const note = { type: 'note', tag };
    actions[tag] = {
      assign: write(tag),
      raise: raise(note),
      raiseLater: raise(note, { delay: 2 * deployMs }),
      spawn: spawnChild('job', { id: tag, input: tag }),
      sendTo: sendTo(receiver, note),
    }[kind];
    return tag;
  };
  // A substate without a job has its parent's receiver, so that a moved action stays the same.
  const configOf = (
    { tag, entry, exit, timers, hasJob, substate, twins = [] }: State,
    parentReceiver = 'echo',
    receiver = hasJob ? `echo${tag}` : parentReceiver,
  ): object => ({
    entry: [
      ...entry.map((it) => nameOf(it, receiver)),
      ...(hasJob ? [assign({ [tag]: tag })] : []),
    ],
    exit: exit.map((it) => nameOf(it)),
    after: Object.fromEntries([
      ...timers.map((it) => [it.delayMs, { actions: nameOf({ ...it, kind: 'assign' }) }]),
      ...twins.map((ms, n) => [ms, { actions: write(`twin ${n}`) }]),
    ]),
    ...(hasJob && {
      invoke: [
        { id: `echo${tag}`, src: 'echo' },
        { id: tag, src: 'job', input: ({ context }: any) => context[tag] },
      ],
    }),
    ...(substate && { initial: 'inner', states: { inner: configOf(substate, receiver) } }),
  });
  const regions = chart.map((steps, n) => {
    const [s0, s1] = steps.map((it, step) => ({ ...configOf(it), on: { next: `s${step + 1}` } }));
    return [`r${n}`, { initial: 's0', states: { s0, s1, s2: { type: 'final' } } }];
  });
  const open = { type: 'parallel', states: Object.fromEntries(regions), onDone: 'over' };
  const config = {
    context: {
      ledger: [],
      ...Object.fromEntries(chart.flat().flatMap(({ field }) => (field ? [[field, 1]] : []))),
    },
    invoke: { id: 'echo', src: 'echo' },
    on: { note: { actions: write() } },
    initial: 'open',
    states: { open, over: {} },
  };
  const inner = createMachine(config as never, { actions, actors } as never);
  if (!isChild) return inner;
  const on = { next: { actions: sendTo('inner', { type: 'next' }) } };
  return createMachine({ invoke: { id: 'inner', src: inner }, on } as never);
}

function finish(wait: (ms: number) => void, send: (type: string) => void): void {
  for (let step = 0; step < 3; step++) {
    wait(restMs);
    send('next');
  }
}

function ledgerUnderXstate(chart: Chart): string[] {
  const clock = new SimulatedClock();
  const actor = createActor(machineOf(chart, false), { clock }).start();
  finish(
    (ms) => clock.increment(ms),
    (type) => actor.send({ type }),
  );
  return actor.getSnapshot().context.ledger;
}

export async function playEditEffects(dice: Dice): Promise<void> {
  const [parts, isChild, edit] = [new Parts(dice), dice.oneIn(3), dice.pick(Object.keys(edits))];
  const old: Chart = dice.list(1, 2, () => [parts.state(), parts.state()]);
  const [step, firstTwin] = [dice.pick([0, 0, 0, 1]), dice.pick([0, 1, 2])];
  if (edit === 'shiftTwins') old[0]![step]!.twins = twinDelays.slice(firstTwin, firstTwin + 2);
  const next = viaJson(old);
  edits[edit]!(parts, next[0]![step]!, next);
  const [first, second] = [old, next].map((it) => replicate({ m: machineOf(it, isChild) }));
  const group = new InstantGroup(first!);
  const admin = actorAdmin(group.connection);
  group.send('k', 'begin');
  await group.clock.pass(deployMs);
  const { unfit, consequences = [] } = await findUnfitInstances(second!, admin);
  if (edit === 'shiftTwins' && step === 0 && firstTwin === 1)
    return check(unfit[0]?.reason.includes('told apart') === true, 'a shift is accepted:', unfit);
  if (edit === 'addField') {
    check(unfit[0]?.reason.includes('lacks the new') === true, 'a field is accepted:', unfit);
    const migrate: Migrate = (it) => {
      (it.children?.['inner'] ?? it).context[next[0]![step]!.field!] = 0;
      return it;
    };
    const migrating = replicate({ m: machineOf(next, isChild) }, { version: 2, migrate });
    return checkEqual(
      'what `migrate` leaves unfit',
      (await findUnfitInstances(migrating, admin)).unfit,
      [],
    );
  }
  if (unfit.length > 0) {
    const hasFired = step === 0 && (old[0]![0]!.timers[0]?.delayMs ?? restMs) < deployMs;
    const isMixed = edit === 'moveAndAddEntry' && step === 0 && old[0]![0]!.entry.length > 0;
    return check(isMixed || (edit === 'replaceTimer' && hasFired), `${edit} is refused:`, unfit);
  }
  group.restart(second!);
  await group.clock.pass(100);
  checkEqual(
    'the plan for unchanged code',
    (await findUnfitInstances(second!, admin)).consequences,
    undefined,
  );
  const rollback = await findUnfitInstances(first!, admin);
  checkEqual(
    `whether a state blocks the rollback of ${edit}`,
    consequences.some(({ kind }) => kind === 'block'),
    rollback.unfit.some(({ reason }) => reason.includes('chart lacks')),
  );
  finish(
    (ms) => group.clock.advance(ms),
    (type) => group.send('k', type),
  );
  const { value, context } = isChild ? group.stateOf('k').actors[0].state : group.stateOf('k');
  const isSkipped = (tag: string): boolean =>
    consequences.some(({ kind, subject }) => kind === 'skip' && subject.includes(tag));
  const [oldText, text] = [JSON.stringify(old), JSON.stringify(next)];
  const isRemoved = (tag: string): boolean => oldText.includes(tag) && !text.includes(tag);
  checkEqual(`the last state after ${edit}`, value, 'over');
  checkEqual(
    `the ledger after ${edit}`,
    (context.ledger as string[]).filter((tag) => !isRemoved(tag)).sort(),
    ledgerUnderXstate(next)
      .filter((tag) => !isSkipped(tag) || oldText.includes(tag))
      .sort(),
  );
  check(!/Region|Substate/u.test(edit) || !isSkipped(''), `${edit} skips actions:`, consequences);
}
