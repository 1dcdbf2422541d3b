/** Tests that a backup gets the bytes of one view in order, or an error. */
import { describe, expect, it, vi } from 'vitest';
import { appendEntries } from '../../testSupport/charts/script.js';
import { ActorHarness, stateMachineOf } from '../../testSupport/harnesses/actorHarness.js';
import { slow } from '../../testSupport/sampling.js';
import type { ForwardAnswer } from '../transport/transport.js';
import {
  BackupRequests,
  type BackupStep,
  encodeBackupRequest,
  viewIdleMs,
} from './backupRequests.js';

function start(overrides: Parameters<typeof stateMachineOf>[0] = {}) {
  const stateMachine = stateMachineOf({ snapshot: () => [Uint8Array.of(1, 2, 3)], ...overrides });
  const s1 = new ActorHarness({ stateMachine }).asServing();
  const backups = new BackupRequests(s1.actor, s1.clock);
  const send = (step: BackupStep, id = 'a') => {
    const responses: ForwardAnswer[] = [];
    backups.handle(encodeBackupRequest({ ...step, id }), (response) => responses.push(response));
    s1.clock.settle();
    return responses;
  };
  const freeze = (id?: string) => send({ type: 'freeze', index: 0, ms: 0 }, id)[0]!;
  const read = (offset: number, id?: string) => send({ type: 'read', offset, bytesMax: 2 }, id)[0]!;
  return { s1, backups, send, freeze, read };
}

it('refuses a read that would skip or repeat bytes', () => {
  const { freeze, read } = start();
  freeze();
  expect(read(0)).toMatchObject({ bytes: Uint8Array.of(1, 2) });
  expect([0, 3, -1].map((offset) => read(offset).type)).toEqual(['unknown', 'unknown', 'threw']);
  expect(read(2)).toMatchObject({ bytes: Uint8Array.of(3) });
});

it('closes an idle view', slow, () => {
  const { s1, freeze, read } = start();
  freeze();
  s1.clock.advance(viewIdleMs);
  expect(read(0).type).toBe('unknown');
});

it('gives a ninth backup only the place of an idle one', () => {
  const { s1, freeze, read } = start();
  for (const id of 'abcdefgh') freeze(id);
  expect(freeze('i').type).toBe('threw');
  s1.clock.advance(5_000);
  read(0, 'a');
  expect(freeze('i').type).toBe('done');
  const types = [read(2, 'a'), read(0, 'b'), read(0, 'c')].map(({ type }) => type);
  expect(types).toEqual(['done', 'unknown', 'done']);
});

it('never reports the end of a view that has failed', () => {
  const { s1, freeze, read } = start({
    *snapshot() {
      yield Uint8Array.of(1);
      throw new Error('broken');
    },
  });
  freeze();
  expect([read(0).type, read(0).type, s1.status.role]).toEqual(['threw', 'unknown', 'leader']);
});

it('confirms a pause only when a machine that logs decisions has applied the log', () => {
  const { s1, send } = start({ lookAhead: () => () => true });
  const { index } = s1.proposes(1)!;
  const responses = send({ type: 'pause', ms: 100 });
  expect(responses).toEqual([]);
  s1.isReplicated();
  expect(responses).toMatchObject([{ type: 'done', index }]);
});

it.each(['close', 'freeze', 'stop'] as const)('releases a view and its timer on `%s`', (type) => {
  const release = vi.fn();
  const chunks = { next: () => ({ value: Uint8Array.of(1) }), return: release };
  const { s1, backups, send, freeze, read } = start({
    snapshot: () => ({ [Symbol.iterator]: () => chunks }),
  });
  const { timers } = s1.clock;
  freeze();
  read(0);
  if (type === 'stop') backups.stop();
  else send({ type, index: 0, ms: 0 });
  expect(release).toHaveBeenCalledOnce();
  expect(s1.clock.timers - timers).toBe(type === 'freeze' ? 1 : 0);
});

it('waits for an index until its deadline, and opens no view for `catchUp`', () => {
  const { s1, send, read } = start();
  const { index } = s1.proposes(1)!;
  const responses = [
    send({ type: 'freeze', index, ms: 10 }),
    send({ type: 'catchUp', index, ms: 20 }),
  ];
  s1.clock.advance(10);
  s1.isReplicated().clock.advance(10);
  expect(responses).toMatchObject([[{ type: 'notDone' }], [{ type: 'done', index }]]);
  expect(read(0).type).toBe('unknown');
});

describe('a write pause', () => {
  it('holds requests until its last backup resumes, and runs them in order', () => {
    const { s1, send } = start();
    const { pause } = s1.actor;
    const order: number[] = [];
    for (const id of ['a', 'b']) send({ type: 'pause', ms: 100 }, id);
    pause.hold(() => {
      if (pause.isHolding) pause.hold(() => order.push(3));
      pause.endAll();
      order.push(1);
    });
    pause.hold(() => order.push(2));
    for (const id of ['a', 'a', 'c']) send({ type: 'resume' }, id);
    expect(order).toEqual([]);
    send({ type: 'resume' }, 'b');
    expect([order, pause.isHolding]).toEqual([[1, 2, 3], false]);
  });

  it('ends at its own timeout, which a second backup does not prolong', () => {
    const { s1, send } = start();
    send({ type: 'pause', ms: 10 });
    send({ type: 'resume' });
    send({ type: 'pause', ms: 20 });
    s1.clock.advance(19);
    expect(s1.actor.pause.isHolding).toBe(true);
    send({ type: 'pause', ms: 20 }, 'b');
    s1.clock.advance(1);
    expect(s1.actor.pause.isHolding).toBe(false);
  });

  it.each(['deposed', 'stopped'])('ends unconfirmed when its leader is %s', (fate) => {
    const { s1, send } = start();
    for (const id of ['a', 'b']) send({ type: 'pause', ms: 100 }, id);
    const resumed = send({ type: 'resume' });
    if (fate === 'stopped') s1.actor.stop(() => {});
    else s1.receives(appendEntries({ term: 9 }));
    expect([...resumed, ...send({ type: 'pause', ms: 100 })].map(({ type }) => type)).toEqual([
      'notDone',
      'notDone',
    ]);
    expect(s1.actor.pause.isHolding).toBe(false);
    expect(send({ type: 'freeze', index: 0, ms: 0 })[0]!.type).toBe(
      fate === 'stopped' ? 'notDone' : 'done',
    );
  });

  it('is confirmed only once a state machine that looks ahead has applied the log', () => {
    const { s1, send } = start({ lookAhead: () => () => true });
    const { index } = s1.proposes(1)!;
    const paused = send({ type: 'pause', ms: 100 });
    expect(paused).toEqual([]);
    s1.isReplicated().proposes(2);
    const interrupted = send({ type: 'pause', ms: 100 });
    s1.actor.stop(() => {});
    expect([paused, interrupted]).toMatchObject([[{ type: 'done', index }], [{ type: 'notDone' }]]);
  });
});
