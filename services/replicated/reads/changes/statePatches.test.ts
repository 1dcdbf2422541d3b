/** Tests the patches that watchers get. */
import { expect, it, onTestFinished } from 'vitest';
import { assign, createMachine } from 'xstate';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { slow } from '../../../../testSupport/sampling.js';
import { attachSearch } from '../../leader/searchHooks.js';
import { createInstance } from '../../model/state/instance.js';
import type { InstanceChange, InstanceChanges } from '../../model/state/instanceCommand.js';
import { InstancesLog } from '../../testSupport/instancesLog.fixture.js';
import { deltaOf } from './stateDelta.js';
import { PatchReader } from './statePatches.js';

const fail = assign(() => {
  throw new Error('it broke');
});
const chat = createMachine({
  context: { count: 0, text: '語'.repeat(2_000) },
  after: { 1000: { actions: fail as never } },
  on: {
    '*': {
      actions: assign(({ context, event }) => ({
        count: context.count + 1,
        text: context.text + event.type,
      })),
    },
  },
});
const query = { machine: 'm', key: 'k', watch: true } as const;

function watched() {
  const log = new InstancesLog(chat).adoptNewestSemantics();
  const reader = new PatchReader();
  let after: number | undefined;
  const send = (...types: string[]) => types.map((type) => log.send({ type }));
  const request = () =>
    reader.envelope().wrap({ ...query, after }) as typeof query & { after: number; base: string };
  /** Returns how each state has arrived, and checks the last one. */
  const poll = (from = log): string[] => {
    const response: InstanceChanges = from.instances.query(request());
    const sent: readonly InstanceChange[] = 'changes' in response ? response.changes : [response];
    after = response.version;
    const envelope = reader.envelope();
    const read: any = envelope.unwrap(response);
    expect((read.changes?.at(-1) ?? read).snapshot).toEqual(from.state());
    expect(envelope.unwrap(response)).toEqual(read);
    if ('compacted' in response) return ['compacted'];
    return sent.map((it) => (JSON.stringify(it).length < 200 ? 'short' : 'whole'));
  };
  send('a');
  poll();
  return { log, send, poll, request };
}

it('patches continue through split surrogates, a pause, a failure and a new life', () => {
  const { log, send, poll } = watched();
  send('\ud83d', '\ude00');
  for (const operation of ['pause', 'resume']) log.apply({ ...query, duty: 'repair', operation });
  send('"');
  expect(poll()).toEqual(['short', 'short', 'short']);
  log.instances.tick(2_000);
  expect([poll(), log.state()?.status]).toEqual([['whole'], 'error']);
  expect(log.instances.query({ ...query, base: '' })).toMatchObject({ snapshot: log.state() });
  log.apply({ ...query, duty: 'forget' });
  send('b', 'c');
  expect(poll()).toEqual(['short', 'whole', 'short']);
});

it('a server with another text at the same version sends it whole', () => {
  const other = new InstancesLog(chat).adoptNewestSemantics();
  for (const type of ['x', 'y', 'z']) other.send({ type });
  expect(watched().poll(other)).toEqual(['whole', 'short']);
});

it('waiting watchers of one change each get the form that they can read', () => {
  const { log, send, request } = watched();
  const sent: InstanceChange[] = [];
  for (const base of [request().base, '', undefined])
    log.instances.watch({ ...request(), base: base! }, (it: any) => sent.push(it.changes[0]));
  send('b');
  expect(sent.map(({ patch }) => typeof patch?.[0])).toEqual(['number', 'string', 'undefined']);
  expect(sent[2]!.snapshot).toEqual(log.state());
});

it('a full buffer keeps old patches and the newest states, within its limit', slow, () => {
  onTestFinished(overrideLimits({ changesLengthMax: 10_000 }));
  const { log, send, poll, request } = watched();
  const { recent } = log.instances[attachSearch]().watchers;
  for (let round = 0; round < 3; round++) {
    const { after } = request();
    send(...Array(30).fill('b'));
    expect(poll()).toEqual(Array(30).fill('short'));
    expect(log.instances.query({ ...query, after })).toHaveProperty('compacted');
    expect(log.instances.query({ ...query, after: after + 28 })).toHaveProperty(
      'changes.1.snapshot',
    );
    send(...Array(200).fill('c'));
    expect([poll(), recent.size.length <= 10_000]).toEqual([['compacted'], true]);
    if (round === 1) recent.reset(request().after);
  }
});

it('a response is limited by the states that its watcher must build', () => {
  onTestFinished(overrideLimits({ patchedResponseLengthMax: 3_000 }));
  const { log, send, request } = watched();
  send('b', 'c', 'd');
  expect(log.instances.query(request())).toHaveProperty('changes.length', 2);
});

const withText = (text: string) =>
  createInstance({ address: 'm/k', version: 1, release: 1, text, timers: [], activities: [] });

it('a state gets patches from 1,024 characters on', () => {
  const deltas = [1_023, 1_024].map((length) => deltaOf(undefined, withText('x'.repeat(length))));
  expect(deltas).toMatchObject([undefined, { textLength: 1_024 }]);
});

it('a logged patch is used if it has the same base, and saves at least half', () => {
  const [old, after] = ['a'.repeat(2_000), 'b'.repeat(2_000)];
  const patchOf = (before: string, length: number) =>
    deltaOf(withText(old), withText(after), { before, after, patch: ['b'.repeat(length)] })!
      .patchJson;
  expect(patchOf(old, 996)).toHaveLength(1_000);
  expect([patchOf(old, 997), patchOf('other', 996)]).toEqual([undefined, undefined]);
});
