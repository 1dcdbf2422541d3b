/** Tests that a backup gets the bytes of one view in order, or an error. */
import { expect, it } from 'vitest';
import {
  ActorHarness,
  stateMachineOf,
} from '../../properties/testSupport/harnesses/actorHarness.js';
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
  return { s1, send, freeze, read };
}

it('refuses a read that would skip or repeat bytes', () => {
  const { freeze, read } = start();
  freeze();
  expect(read(0)).toMatchObject({ bytes: Uint8Array.of(1, 2) });
  expect([0, 3, -1].map((offset) => read(offset).type)).toEqual(['unknown', 'unknown', 'threw']);
  expect(read(2)).toMatchObject({ bytes: Uint8Array.of(3) });
});

it('closes an idle view', () => {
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
