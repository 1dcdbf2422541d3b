/** Popular libraries in the steps of `serve --machines`, on starved servers and after timeouts. */
import { expect, it } from 'vitest';
import { systemClock } from '../../actors/time/clock.js';
import { sleep } from '../../actors/time/retry.js';
import { eventually, hangTimeoutMs } from '../../testSupport/eventually.js';
import { machineCluster } from '../testSupport/machineCluster.fixture.js';
import { projectWith } from '../testSupport/project.fixture.js';

const libraries = ['date-fns', 'decimal.js', 'immer', 'lodash', 'luxon', 'nanoid', 'uuid', 'zod'];
const patiently = { timeoutMs: hangTimeoutMs };
const access = `export const access = {
  authorize: () => true,
  view: ({ snapshot: { context } }) => ({ context }),
};`;

const invoices = `
  import { format } from 'date-fns/format';
  import Decimal from 'decimal.js';
  import { produce } from 'immer';
  import _ from 'lodash';
  import { DateTime } from 'luxon';
  import { nanoid } from 'nanoid';
  import { activity, replicate } from 'raftchart';
  import { v7 } from 'uuid';
  import { assign, createMachine } from 'xstate';
  import { z } from 'zod';

  const { getRandomValues } = crypto;
  const observe = () => ({
    ids: [nanoid(), v7(), crypto.randomUUID()],
    isCryptoReal: crypto.getRandomValues === getRandomValues,
    luxon: DateTime.fromMillis(0).toLocaleString(DateTime.TIME_24_SIMPLE),
    locale: DateTime.now().locale,
    dateFns: format(0, 'HH:mm'),
    zone: Temporal.Now.timeZoneId(),
    amount: new Decimal('2.675').toFixed(2),
    sample: _.sample([7]),
  });
  const issue = ({ context, event }) => produce(context, (draft) => {
    // A power changes the library's rounding mode while it runs.
    for (let n = 0; n < 20; n++) new Decimal('1.05').pow('30.5');
    draft.lines.push(z.object({ n: z.number() }).parse(event).n);
    draft.inside = observe();
    draft.lagMs = Temporal.Now.instant().epochMilliseconds - Date.now();
  });
  const onDone = { actions: assign({ outside: ({ event }) => event.output }) };
  const invoice = createMachine({
    context: { lines: [] },
    initial: 'open',
    states: {
      open: { on: { issue: { actions: assign(issue) }, send: 'sent' } },
      sent: { invoke: { src: activity(async () => observe(), { interruptionsMax: 99 }), onDone } },
    },
  });
  export const machines = replicate({ invoice });
  ${access}
`;

it('libraries give correct results on starved servers, in steps and outside them', async () => {
  const workspace = projectWith({ 'machines.js': invoices }, libraries);
  const env = { TZ: 'Asia/Tokyo', LC_ALL: 'de_DE.UTF-8' };
  const { runs, clients } = await machineCluster(workspace, 1, { env });
  const stopping = new AbortController();
  const starve = async () => {
    for (; !stopping.signal.aborted; await sleep(systemClock(), 40)) {
      for (const run of runs) run.signal('SIGSTOP');
      await sleep(systemClock(), 100);
      for (const run of runs) run.signal('SIGCONT');
    }
  };
  const common = { isCryptoReal: true, locale: 'de-DE', amount: '2.68', sample: 7 };
  const ids = new Set<string>();
  const issueAll = async (client: (typeof clients)[number], key: number) => {
    const invoice = client.actor('invoice', `${key}`);
    for (let n = 0; n < 10; n++) {
      const { context } = (await invoice.execute({ type: 'issue', n }, patiently)).snapshot;
      expect(context.inside).toMatchObject({
        ...common,
        luxon: '00:00',
        dateFns: '00:00',
        zone: 'UTC',
      });
      expect([context.lines.length, context.lagMs]).toEqual([n + 1, 0]);
      for (const id of context.inside.ids) ids.add(id);
    }
    await invoice.execute({ type: 'send' }, patiently);
    const outside = { ...common, luxon: '09:00', dateFns: '09:00', zone: env.TZ };
    await eventually(async () => expect((await invoice.read()).context).toMatchObject({ outside }));
  };
  await Promise.all([starve(), Promise.all(clients.map(issueAll)).finally(() => stopping.abort())]);
  expect(ids.size).toBe(90);
  expect(runs.map((run) => run.output()).join()).not.toContain('interrupted');
});

const loops = `
  import Decimal from 'decimal.js';
  import _ from 'lodash';
  import { replicate } from 'raftchart';
  import { assign, createMachine } from 'xstate';

  function spin() {
    Decimal.rounding = Decimal.ROUND_DOWN;
    _.isSpoilt = true;
    for (;;);
  }
  const price = () => ({ amount: new Decimal('2.675').toFixed(2), isSpoilt: _.isSpoilt === true });
  const on = { spin: { actions: assign(spin) }, price: { actions: assign(price) } };
  const job = createMachine({ context: {}, on });
  export const machines = replicate({ job }, { stepTimeoutMs: 60 });
  ${access}
`;

it('an interrupted process hands all its groups over, and no server stops', async () => {
  const workspace = projectWith({ 'machines.js': loops }, libraries);
  const { runs, clients, http } = await machineCluster(workspace, 2);
  const send = (key: number, type: string) =>
    clients[0]!.actor('job', `${type}${key}`).execute({ type }, patiently);
  const spin = (key: number) =>
    expect(send(key, 'spin')).rejects.toMatchObject({ code: 'RAFT_APPLY_THREW' });
  const keys = Array.from({ length: 20 }, (_, key) => key);
  await Promise.all(keys.map((key) => send(key, 'price')));
  await spin(0);
  await eventually(async () => {
    for (const { snapshot } of await Promise.all(keys.map((key) => send(key, 'price'))))
      expect(snapshot.context).toEqual({ amount: '2.68', isSpoilt: false });
  });
  const interrupted = runs.findIndex((run) => run.output().includes('restart this process'));
  const metrics = await (await http(interrupted, '/metrics')).text();
  expect(metrics.match(/^raftchart_interrupted_steps\{.*\} [1-9]$/gmu)).toHaveLength(2);
  await Promise.all(keys.slice(1).map(spin));
  await send(0, 'price');
  for (const run of runs) run.assertRunning();
});
