import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { type AnyStateMachine, assign, createMachine, fromTransition, sendTo } from 'xstate';
import { encodeVersions } from '../../model/semanticsVersions.js';
import { InstancesLog } from '../../testSupport/instancesLog.fixture.js';
import { messageType, sendToInstance } from './sendToInstance.js';

const record: any = assign(({ context, event }: any) => ({
  returned: [...context.returned, `${event.event.type} ${event.reason}`],
}));
const fail: any = assign(() => {
  throw new Error('no');
});
const post: any = sendToInstance('m', 'b', { type: 'throw' });

function child(on: object, actors = {}): AnyStateMachine {
  const invoke = Object.keys(actors).map((id) => ({ id, src: id }));
  const states = { open: { on, invoke }, ended: { type: 'final' } } as never;
  return createMachine({ context: { returned: [] }, initial: 'open', states }, { actors });
}

const reducer = fromTransition(
  (context, event, { emit }) => {
    if (event.type === '@undelivered') return { returned: ['reduced'] };
    const message = { type: messageType, machine: 'm', key: 'b', event: { type: 'throw' } };
    if (event.type === 'post') emit(message);
    return context;
  },
  { returned: [] as string[] },
);

let isBroken = false;

const root = child(
  {
    throw: { actions: fail },
    tell: { actions: sendTo(({ event }: any) => event.id, { type: 'post' }) },
    ask: {
      actions: [
        sendToInstance('m', 'b', { type: 'ignored' }),
        sendToInstance('m', 'b', { type: 'wanted' }, { returnUnhandled: true }),
      ],
    },
    postTwice: { actions: [post, sendToInstance('m', 'b', { type: 'throw', second: true })] },
    postAndEnd: { target: 'ended', actions: post },
    '@undelivered': [{ guard: () => isBroken, actions: fail }, { actions: record }],
  },
  {
    listener: child({ post: { actions: post }, '@undelivered': { actions: record } }),
    deaf: child({ post: { actions: post } }),
    parent: child(
      { post: { actions: sendTo('brief', { type: 'post' }) }, '@undelivered': { actions: record } },
      { brief: child({ post: { target: 'ended', actions: post } }) },
    ),
    reducer,
  },
);

/** Returns the bounces that the actors of an instance have recorded, by actor id. */
function returnedIn(log: InstancesLog): object {
  const state = log.state()!;
  const actors = [{ id: 'root', state }, ...state.actors!] as any[];
  const entries = actors.map((item) => [item.id, (item.state ?? item.snapshot).context.returned]);
  return Object.fromEntries(entries.filter(([, returned]) => returned.length > 0));
}

describe('a rejected message', () => {
  it.each([
    ['listener', { listener: ['throw threw'] }],
    ['reducer', { reducer: ['reduced'] }],
    ['deaf', { root: ['throw threw'] }],
    ['parent', { parent: ['throw threw'] }],
  ])('from the child %s goes to it, or to the nearest ancestor that takes it', (id, expected) => {
    const log = new InstancesLog(root).adoptNewestSemantics();
    log.send({ type: 'tell', id } as never);
    expect(returnedIn(log)).toEqual(expected);
  });

  it('goes to the root in a log of feature level 4, and is not returned if unhandled', () => {
    const log = new InstancesLog(root);
    log.apply({ duty: 'upgrade', release: encodeVersions({ release: 0, rules: 4 }) });
    log.send({ type: 'tell', id: 'listener' } as never);
    log.send({ type: 'ask' });
    expect(returnedIn(log)).toEqual({ root: ['throw threw'] });
  });

  it('includes an ignored one below feature level 10 only if the sender asks for that', () => {
    const log = new InstancesLog(root).adoptNewestSemantics();
    log.send({ type: 'ask' });
    expect(returnedIn(log)).toEqual({ root: ['wanted unhandled'] });
  });

  const failedSender = (options = {}) => {
    const log = new InstancesLog(root, options).adoptNewestSemantics().becomeLeader();
    isBroken = true;
    log.send({ type: 'postTwice' });
    isBroken = false;
    expect(log.state()!.status).toBe('error');
    return log;
  };
  const allShards = { first: 0, last: 255 };

  it.each<[string, (from: InstancesLog, to: InstancesLog) => void]>([
    ['snapshot', (from, to) => to.instances.restore(from.instances.snapshot())],
    [
      'move',
      (from, to) => to.instances.take(from.instances.give(allShards, undefined, 1e6).piece, 1),
    ],
  ])('waits for a failed sender, also through a %s', (_, transfer) => {
    const log = new InstancesLog(root);
    transfer(failedSender(), log);
    log.apply({ duty: 'retry', machine: 'm', key: 'k' });
    expect(returnedIn(log)).toEqual({ root: ['throw threw', 'throw threw'] });
    expect(new TextDecoder().decode([...log.instances.snapshot()][0])).not.toContain('"message"');
  });

  it.each(['throws', 'rejects'])('does not end the process if `onActionError` %s', async (how) => {
    const print = vi.spyOn(console, 'error').mockImplementation(() => {});
    onTestFinished(() => print.mockRestore());
    const thrown = new Error('broken listener');
    const log = failedSender({
      onActionError() {
        if (how === 'throws') throw thrown;
        return Promise.reject(thrown);
      },
    });
    log.send({ type: 'postAndEnd' }, 0, 'c');
    log.commit();
    await Promise.resolve();
    expect(print).toHaveBeenCalledWith(expect.stringContaining(thrown.message));
  });

  it('is reported by the leader if its sender has ended or is forgotten', () => {
    const reports: unknown[] = [];
    const log = failedSender({ onActionError: (...args: unknown[]) => reports.push(args) });
    log.apply({ duty: 'forget', machine: 'm', key: 'k' });
    log.send({ type: 'postAndEnd' }, 0, 'c');
    log.commit();
    const code = 'MESSAGE_UNDELIVERED';
    expect(reports).toMatchObject([
      [{ code, undelivered: { event: { second: true } } }, { key: 'k' }],
      [{ code, undelivered: { key: 'b', reason: 'threw' } }, { key: 'c' }],
    ]);
    expect(log.state()).toBeUndefined();
  });
});
