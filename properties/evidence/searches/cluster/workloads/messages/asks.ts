/**
 * A program of the workload `children`. Traders ask each other, and themselves, numbered questions.
 * Some give up before the answer arrives, and an operator pauses both sides.
 *
 * Invariant: a question is applied at most once. Its own answer arrives once, in `onDone` or
 * `onError`. If the asker has given up, a reply arrives once as `@lateOutput`.
 */

import { type AnyStateMachine, assign, createMachine } from 'xstate';
import { actorAdmin } from '../../../../../../services/replicated/admin/createActorAdmin.js';
import { parseAddress } from '../../../../../../services/replicated/model/state/instance.js';
import type { Replicated } from '../../../../../../services/replicated/replicate.js';
import { ask } from '../../../../../../services/replicated/step/messages/ask.js';
import { reply } from '../../../../../../services/replicated/step/messages/reply.js';
import { check } from '../../../../../../testSupport/runs/programChecks.js';
import type { World } from '../../world.js';

export const askLaw = 'Each Ask Is Answered Once';

/** The type of a question's event says what its receiver does. */
const answers = { echo: 'reply', note: 'no reply', explode: 'threw', puzzle: 'unhandled' } as const;

export const askSituations: readonly string[] = [...Object.values(answers), 'late'].map(
  (it) => `an ask: ${it}`,
);

interface Question {
  readonly type: keyof typeof answers;
  readonly number: number;
  readonly to: string;
  /** The asker gives up after this time. */
  readonly patienceMs: number;
}

interface Trader {
  /** The first question is being asked. */
  readonly open: readonly Question[];
  readonly closed: readonly (Question & { readonly answer: string })[];
  /** The numbers of the questions that this trader has applied, and of its late replies. */
  readonly applied: readonly number[];
  readonly late: readonly number[];
}

const keys = ['ann', 'bob', 'cy', 'di'];
const endlessMs = 1e10;

export function askMachines(): Record<string, AnyStateMachine> {
  const append = (field: keyof Trader, itemsOf: (event: any) => unknown): unknown =>
    assign(({ context, event }: any) => ({ [field]: context[field].concat(itemsOf(event)) }));
  const close = (answerOf: (event: any, question: Question) => string): object => ({
    target: 'idle',
    actions: assign(({ context: { open, closed }, event }: any) => ({
      open: open.slice(1),
      closed: [...closed, { ...open[0], answer: answerOf(event, open[0]) }],
    })),
  });
  const note = append('applied', ({ number }) => number);
  const invoke = {
    src: ask(
      'trader',
      ({ context }) => context.open[0].to,
      ({ context }) => context.open[0],
    ),
    onDone: close(({ output }, { number }) => {
      if (output === undefined) return answers.note;
      return output === number ? answers.echo : `the reply to ${output}`;
    }),
    onError: close(({ error }) => error.reason),
  };
  const config = {
    context: { open: [], closed: [], applied: [], late: [] },
    initial: 'idle',
    on: {
      plan: { actions: append('open', ({ questions }) => questions) },
      echo: { actions: [note, reply(({ event }: any) => event.number)] },
      note: { actions: note },
      explode: { actions: [note, append('applied', () => check(false, 'no such goods'))] },
      '@lateOutput': { actions: append('late', ({ output }) => output) },
    },
    states: {
      idle: { always: { guard: ({ context }: any) => context.open.length > 0, target: 'asking' } },
      asking: { invoke, after: { patience: close(() => 'none') } },
    },
  };
  const delays = { patience: ({ context }: any): number => context.open[0].patienceMs };
  return { trader: createMachine(config as never, { delays } as never) };
}

export async function playAsks(world: World, code: Replicated<any>): Promise<void> {
  const { cluster, connection, dice, sleep, below, healed } = world;
  const admin = actorAdmin(connection);
  const pending: Promise<unknown>[] = [healed];
  let lastNumber = 0;
  const drawQuestion = (): Question => {
    const type = dice.pick(['echo', 'echo', 'echo', 'note', 'explode', 'puzzle'] as const);
    const patienceMs = type === 'note' ? endlessMs : dice.pick([endlessMs, endlessMs, 1, 100]);
    return { type, number: ++lastNumber, to: dice.pick(keys), patienceMs };
  };
  for (let count = dice.between(10, 20); count > 0; count--) {
    await sleep(below(200));
    const name = { machine: 'trader', key: dice.pick(keys) };
    const plan = { type: 'plan', questions: dice.list(1, 3, drawQuestion) };
    const call = dice.oneIn(4)
      ? admin[dice.pick(['pause', 'resume'] as const)](name)
      : code.actor(connection, 'trader', name.key).execute(plan as never);
    pending.push(call.catch(String));
  }
  await Promise.all(pending);
  await cluster.contextsOf('trader');
  await cluster.until(askLaw, async () => {
    const traders = cluster.instances.filter(({ address }) => address.startsWith('trader/'));
    const paused = traders.find(({ pause }) => pause !== undefined);
    if (paused === undefined)
      return cluster.unfinishedMove ?? findProblem(world, traders.map(contextOf));
    await admin.resume(parseAddress(paused.address)).catch(String);
    return `${paused.address} cannot be resumed`;
  });
}

function contextOf({ text }: { readonly text: string }): Trader {
  return JSON.parse(text).context;
}

function findProblem({ reach }: World, traders: readonly Trader[]): string | undefined {
  const applied = traders.flatMap((it) => it.applied);
  for (const { open, closed, late } of traders) {
    if (open.length > 0) return `${JSON.stringify(open[0])} has no answer`;
    for (const question of closed) {
      const { type, number, patienceMs, answer } = question;
      const countIn = (numbers: readonly number[]) => numbers.filter((it) => it === number).length;
      const hasGivenUp = answer === 'none' && patienceMs < endlessMs;
      const isRight =
        (hasGivenUp || answer === answers[type]) &&
        countIn(applied) === Number(type === 'echo' || type === 'note') &&
        countIn(late) === Number(type === 'echo' && hasGivenUp);
      const counts = `applied ${countIn(applied)} times, and late ${countIn(late)} times`;
      if (!isRight) return `${JSON.stringify(question)} was ${counts}`;
      reach(`an ask: ${countIn(late) > 0 ? 'late' : answer}`);
    }
  }
  return undefined;
}
