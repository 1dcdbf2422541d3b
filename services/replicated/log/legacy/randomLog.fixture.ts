/** Applies a seeded random log of all kinds of commands, with the library that it is given. */
import type * as xstate from 'xstate';
import type { replicate } from '../../replicate.js';
import type { activity } from '../../step/activity.js';
import type { sendToInstance } from '../../step/messages/sendToInstance.js';

export interface Library extends Pick<typeof xstate, 'assign' | 'createMachine' | 'raise'> {
  readonly activity: typeof activity;
  readonly replicate: typeof replicate;
  readonly sendToInstance: typeof sendToInstance;
}

function chartOf(library: Library, delayMs: number, sendsMessages: boolean) {
  const { activity, assign, createMachine, raise, sendToInstance } = library;
  const count = assign(({ context }: any) => ({ n: context.n + 1 }));
  const fail = assign(({ event, context }: any) => {
    if (context.n % 4 === 3) return {};
    throw new Error(event.text ?? 'no');
  });
  const tell = (returnUnhandled: boolean) =>
    (sendToInstance as any)(
      'm',
      ({ event }: any) => event.to,
      ({ event }: any) => event.inner ?? event,
      { returnUnhandled },
    );
  const messages = {
    tell: { actions: [count, tell(false)] },
    ask: { actions: tell(true) },
    '@undelivered': { actions: [count, fail] },
  };
  return createMachine(
    {
      context: { n: 0 },
      initial: 'idle',
      on: {
        add: { actions: count },
        draw: { actions: assign({ drawn: () => Math.random() }) },
        fail: { actions: fail },
        later: {
          actions: raise(({ event }: any) => event.inner ?? { type: 'add' }, {
            delay: 20,
            id: 'x',
          }),
        },
        work: '.working',
        end: '.ended',
        ...(sendsMessages && messages),
      },
      states: {
        idle: {},
        working: { invoke: { src: 'work', onDone: 'idle' }, after: { [delayMs]: 'idle' } },
        ended: { type: 'final' },
      },
    } as never,
    { actors: { work: activity(async () => {}) } },
  );
}

/** Returns the result of each entry, and snapshots. Half way, the log adopts `laterLevel`. */
export function playRandomLog(library: Library, level: number, laterLevel: number, seed: number) {
  let state = seed;
  const below = (n: number) => ((state = (Math.imul(state, 1103515245) + 12345) | 0) >>> 12) % n;
  const pick = <T>(...items: T[]): T => items[below(items.length)]!;
  const chart = (delayMs: number) => ({ m: chartOf(library, delayMs, level >= 4) });
  const before = library.replicate(chart(200), { finalKeptMs: 30, traps: false });
  const migrate = (old: any) => ({ ...old, context: { n: old.context.n + 100 } });
  // Each server records histories by its own options, and these are the default of those releases.
  const history = { m: { payloads: true } };
  const options = { version: 2, before, migrate, finalKeptMs: 60, traps: false, history };
  const machine: any = library.replicate(chart(300), options)('s1');
  const snapshot = () => [...machine.snapshot()].map((it) => new TextDecoder().decode(it)).join('');
  const key = () => pick('a', 'b', 'c');
  const event = (depth = 0): object => ({
    type: pick('add', 'draw', 'fail', 'later', 'work', 'work', 'end', 'tell', 'ask', 'other'),
    text: pick('no', 'no; try again later'),
    to: key(),
    ...(depth < 2 && below(8) > 0 && { inner: event(depth + 1) }),
  });
  const target = () => ({ machine: below(40) === 0 ? 'unknown' : 'm', key: key() });
  const single = () => ({ ...target(), event: event() });
  const send = () => ({
    duty: 'send',
    ...target(),
    events: Array.from({ length: below(3) }, () => event()),
    ...pick({}, { id: `i${below(12)}` }),
    ...pick({}, { start: {} }),
    trace: `00-${'1'.repeat(32)}-${'2'.repeat(16)}-01`,
  });
  const pending = () => {
    const found = [
      ...snapshot().matchAll(/"source":"work"[^}]*?"number":(\d+)(?:[^}]*"token":(\d+))?/gu),
    ];
    const [, number = 0, token = 0] = found[below(found.length || 1)] ?? [];
    return { number: Number(number), token: Number(token) };
  };
  const outcome = () => ({
    ...pending(),
    ...pick<object>(
      { output: 1 },
      { error: { message: 'lost' } },
      { retryInMs: 5 },
      { unstorable: 'x' },
    ),
  });
  const commands: (() => object | undefined)[] = [
    single,
    single,
    single,
    send,
    send,
    send,
    () => undefined,
    () => ({ duty: 'batch', commands: [single(), send(), single()] }),
    () => ({ duty: 'claim', numbers: [pending().number, pending().number] }),
    () => ({ duty: 'settle', ...outcome() }),
    () => ({ duty: 'settleAll', outcomes: [outcome()] }),
    () => ({ duty: pick('retry', 'forget', 'flush'), ...target() }),
    () => ({ duty: 'relay', address: `m/${key()}`, delivery: { event: event() } }),
    () => ({
      duty: 'repair',
      ...single(),
      operation: pick('pause', 'resume', 'resume', 'retry', 'send', 'forget'),
      ...pick({}, {}, { where: { context: { n: 1 } } }),
    }),
  ];
  const adopt = (level: number) => ({ duty: 'upgrade', release: (level - 1) * 1e15 || 1 });
  const planned = new Map<number, object>([
    [1, adopt(level)],
    [2, { duty: 'upgrade', release: 1 }],
    [75, adopt(laterLevel)],
    [pick(50, 100), { duty: 'upgrade', release: 2, since: 0 }],
  ]);
  const lines: string[] = [];
  for (let index = 1; index <= 150; index++) {
    const command = planned.get(index) ?? pick(...commands)();
    const entry = { index, term: 1 + (index >> 3), at: 5 * index };
    try {
      const result = command ? machine.apply(command, entry) : machine.tick(entry.at, index);
      lines.push(JSON.stringify(result ?? null));
    } catch (error) {
      lines.push((error as Error).message);
    }
    // A real log takes its charts from a seal, with the fields that its leader has written.
    if (index % 15 === 0) lines.push(snapshot().replaceAll(/,"handlers":\{.*?\}/gu, ''));
  }
  return lines;
}
