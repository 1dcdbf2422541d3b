import { describe, expect, it } from 'vitest';
import type { ForwardAnswer } from '../../../../actors/transport/transport.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import type { OnOutcome } from '../../redis/commandPort.js';
import { removalGraceMs } from '../../sharding/admin/groupRemoval.js';
import type { ShardConfiguration } from '../../sharding/shards/shardConfiguration.js';
import type { HostPlatform } from '../platform.js';
import { GroupConnections } from './groupConnections.js';

const bytes = Uint8Array.of(1);
const done: ForwardAnswer = { type: 'done', index: 1, bytes };
const unknown: ForwardAnswer = { type: 'unknown', reason: 'the connection ended' };
const notDone: ForwardAnswer = { type: 'notDone', reason: 'no connection' };

function connectionsOf(
  platform: Partial<HostPlatform>,
  plan: () => ShardConfiguration,
): GroupConnections {
  return new GroupConnections({
    platform: platform as HostPlatform,
    service: { needsSession: () => true, stampOpcode: 123 },
    hosted: () => undefined,
    plan,
    obstacle: () => undefined,
    log() {},
  });
}

describe.each(['pop', 'write'])('a %s in flight to a group that leaves', (kind) => {
  /** The first attempt gets `first`. The group then leaves, and responds with `later`. */
  function outcomesOf(first: ForwardAnswer, later: ForwardAnswer): readonly string[] {
    const clock = new ManualClock();
    let plan: ShardConfiguration = { number: 1, groups: {}, leaving: { g: ['g:1'] }, ranges: [] };
    const connect: HostPlatform['connect'] = () => ({
      close() {},
      request: (request, respond) =>
        clock.schedule(1, () => {
          if (request.kind === 'openSession') return respond(done);
          if (plan.number === 2) return respond(later);
          plan = { number: 2, groups: {}, ranges: [], emptied: { g: 2 } };
          respond(first);
        }),
    });
    const connections = connectionsOf({ clock, connect }, () => plan);
    const outcomes: string[] = [];
    const record: OnOutcome = ({ type }) => void outcomes.push(type);
    if (kind === 'pop') connections.executeOnce('g', bytes, record);
    else connections.connectionTo('g').execute(bytes, record);
    clock.advance(removalGraceMs + 500);
    return outcomes;
  }

  it('gets its result while the servers of the group still run', () => {
    expect(outcomesOf(unknown, done)).toEqual(['done']);
  });

  it.each([unknown, notDone])('ends as $type once they have stopped', (first) => {
    expect(outcomesOf(first, notDone)).toEqual([first.type]);
  });
});

it('a watch at a group that has left goes to a remaining group', () => {
  const targets: string[] = [];
  const connect: HostPlatform['connect'] = ({ cluster }) => ({
    close() {},
    request: () => targets.push(cluster),
  });
  const plan = { number: 2, groups: { h: ['h:1'] }, ranges: [], emptied: { g: 2 } };
  const port = connectionsOf({ clock: new ManualClock(), connect }, () => plan).portTo(
    'g',
    () => {},
  );
  port.request(
    { kind: 'watch', sessionId: 0, sequence: 0, firstUnacknowledged: 0, bytes },
    () => {},
  );
  expect(targets).toEqual(['h']);
});
