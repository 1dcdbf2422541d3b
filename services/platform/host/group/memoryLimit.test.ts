import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { errorReply, type Reply } from '../../redis/protocol/reply.js';
import { MemoryLimit } from './memoryLimit.js';

/** Servers with the given limits. The first one is the leader. */
function cluster(...limits: readonly number[]) {
  const clock = new ManualClock();
  const lines: string[] = [];
  let [leaderIndex, term] = [0, 1];
  const servers = limits.map((maxBytes, index) => {
    const used = { bytes: 0, isReplaying: false };
    const limit = new MemoryLimit({
      id: `s${index + 1}`,
      maxBytes,
      usedBytes: () => used.bytes,
      groupBytes: () => used.bytes,
      hostedGroups: () => ['main/2', `beside s${index + 1}`],
      isReplaying: () => used.isReplaying,
      term: () => term,
      clock,
      queryLeader: (query, done) => done(leader.reply(query)),
      report: (line) => lines.push(line),
    });
    return { used, limit };
  });
  const leader = {
    reply: (query: Uint8Array): Reply | undefined => servers[leaderIndex]!.limit.answerQuery(query),
    elect: (index: number) => void ([leaderIndex, term] = [index, term + 1]),
  };
  for (const { limit } of servers) limit.start();
  return {
    clock,
    lines,
    leader,
    servers,
    fullFlags: () => servers.map(({ limit }) => limit.isFull),
  };
}

describe('the memory limit', () => {
  it('applies to all servers while one exceeds its own', () => {
    const { clock, servers, fullFlags } = cluster(0, 100, 50);
    for (const { used } of servers) used.bytes = 60;
    expect(fullFlags()).toEqual([false, false, true]);
    clock.advance(2_000);
    expect(fullFlags()).toEqual([true, true, true]);
    expect(servers[1]!.limit.fullServers).toEqual(['s3']);
    for (const { used } of servers) used.bytes = 50;
    clock.advance(2_000);
    expect(fullFlags()).toEqual([false, false, false]);
  });

  it('gives the leader the free memory of the fullest server, also between two reports', () => {
    const { clock, servers } = cluster(0, 2_000, 1_000);
    const { limit, used } = servers[0]!;
    expect([limit.leastFreeBytes, limit.groupCountMax]).toEqual([1_000, 2]);
    used.bytes = 1_200;
    expect(limit.leastFreeBytes).toBe(-200);
    for (const server of servers) server.used.bytes = 1_200;
    servers[2]!.limit.stop();
    clock.advance(7_000);
    expect(limit.leastFreeBytes).toBe(800);
    used.bytes = 0;
    expect(limit.leastFreeBytes).toBe(2_000);
    expect(cluster(0, 0).servers[0]!.limit.leastFreeBytes).toBe(Number.POSITIVE_INFINITY);
  });

  it('is lifted when the full server is down', () => {
    const { clock, servers, fullFlags } = cluster(0, 0, 50);
    servers[2]!.used.bytes = 60;
    clock.advance(2_000);
    servers[2]!.limit.stop();
    clock.advance(2_000);
    expect(fullFlags()).toEqual([true, true, true]);
    clock.advance(5_000);
    expect(fullFlags()).toEqual([false, false, true]);
  });

  it('stays lifted if an earlier leader returns while a server that was full is down', () => {
    const { clock, leader, servers, fullFlags } = cluster(0, 50, 0);
    const { limit, used } = servers[1]!;
    used.bytes = 60;
    clock.advance(2_000);
    expect(fullFlags()).toEqual([true, true, true]);
    leader.elect(1);
    used.bytes = 10;
    clock.advance(2_000);
    limit.stop();
    leader.elect(0);
    expect(servers[0]!.limit.leastFreeBytes).toBeGreaterThan(0);
    clock.advance(1_500);
    expect(fullFlags()).toEqual([false, false, false]);
  });

  it('applies again under a returning leader if a server is still full', () => {
    const { clock, leader, servers, fullFlags } = cluster(0, 50, 0);
    servers[1]!.used.bytes = 60;
    for (const index of [0, 1, 0]) {
      leader.elect(index);
      clock.advance(2_000);
      expect(fullFlags()).toEqual([true, true, true]);
    }
  });

  it('does not apply to the others while the full server replays its log', () => {
    const { clock, servers, fullFlags } = cluster(100, 100, 100);
    const [{ limit }, { used }] = [servers[0]!, servers[2]!];
    Object.assign(used, { bytes: 120, isReplaying: true });
    clock.advance(2_000);
    expect([fullFlags(), limit.leastFreeBytes]).toEqual([[false, false, true], 100]);
    used.isReplaying = false;
    clock.advance(2_000);
    expect([fullFlags(), limit.leastFreeBytes]).toEqual([[true, true, true], -20]);
  });

  it('applies only locally with an older leader or without a leader', () => {
    const { clock, leader, servers, fullFlags } = cluster(0, 50);
    servers[1]!.used.bytes = 60;
    clock.advance(2_000);
    leader.reply = () => errorReply('ERR this release has no operation 160');
    clock.advance(2_000);
    expect(fullFlags()).toEqual([false, true]);
    leader.reply = () => undefined;
    clock.advance(2_000);
    expect(fullFlags()).toEqual([false, true]);
  });

  it('leaves moves the room of the fullest server that does not also host their source', () => {
    const { servers } = cluster(0, 2_000, 1_000);
    const leader = servers[0]!;
    const freeMemoryFor = (source: string) => leader.limit.freeMemoryFor(source, ['s2', 's3']);
    expect(freeMemoryFor('main')).toEqual({ bytes: 900, server: 's3' });
    expect(freeMemoryFor('beside s3')).toEqual({ bytes: 1_800, server: 's2' });
    // The followers have not reported this growth yet.
    leader.used.bytes = 600;
    expect(freeMemoryFor('main')).toEqual({ bytes: 300, server: 's3' });
    expect(leader.limit.freeMemoryFor('main', ['s4'])).toMatchObject({ bytes: 0, isPending: true });
  });

  it('is logged once, and again only after memory was freed', () => {
    const { clock, lines, servers } = cluster(100);
    const { used } = servers[0]!;
    for (const bytes of [101, 99, 102, 80, 103]) {
      used.bytes = bytes;
      clock.advance(1_000);
    }
    expect(lines.map((line) => /\d+/u.exec(line)?.[0])).toEqual(['101', '103']);
  });
});
