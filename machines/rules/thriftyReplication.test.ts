import { describe, expect, it } from 'vitest';
import { fiveServers } from '../../testSupport/charts/script.js';
import { ServerHarness, type ServerSetup } from '../../testSupport/charts/serverHarness.js';

/** Returns a leader whose entry 3 was committed by `fastFollowers`; the others responded later. */
function committedBy(fastFollowers: readonly string[], options: ServerSetup = {}): ServerHarness {
  const s1 = new ServerHarness({ settings: { thrifty: true }, ...options })
    .asServing()
    .firesHeartbeat();
  return s1.receivesCommands(1).isReplicated(fastFollowers).isReplicated();
}

/** Returns the number of entries sent to each follower. */
const entriesSent = (s1: ServerHarness) =>
  Object.fromEntries(
    s1
      .sent('AppendEntriesRequest')
      .filter(({ message }) => message.entries.length > 0)
      .map(({ to, message }) => [to, message.entries.length]),
  );

describe('a thrifty leader', () => {
  it('sends immediately only to the followers that formed the last quorum', () => {
    expect(entriesSent(committedBy(['S3']).receivesCommands(1))).toEqual({ S3: 1 });
    const fiveServerLeader = committedBy(['S2', 'S5'], { voters: fiveServers });
    expect(entriesSent(fiveServerLeader.receivesCommands(1))).toEqual({ S2: 1, S5: 1 });
  });

  it('is off by default', () => {
    expect(entriesSent(committedBy(['S3'], { settings: {} }).receivesCommands(1))).toEqual({
      S2: 1,
      S3: 1,
    });
  });

  it('sends to deferred followers once a batch is full', () => {
    const bytes = committedBy(['S3']).receivesCommands(20_000);
    expect(entriesSent(bytes.receivesCommands(20_000))).toEqual({ S2: 2, S3: 1 });
    const entries = committedBy(['S3']).receivesCommands(...Array<number>(255).fill(1));
    expect(entriesSent(entries.receivesCommands(1))).toEqual({ S2: 256, S3: 1 });
  });

  it.each([
    ['heartbeats', (s1: ServerHarness) => s1.firesHeartbeat()],
    ['a read', (s1: ServerHarness) => s1.receivesRead(1)],
    ['a transfer', (s1: ServerHarness) => s1.requestsTransfer('S2')],
  ])('flushes deferred followers on %s', (_, trigger) => {
    expect(
      entriesSent(trigger(committedBy(['S3']).receivesCommands(1).receivesCommands(1))),
    ).toEqual({ S2: 2 });
  });

  it('switches to another follower after 10 ms of silence, even under load', () => {
    const s1 = committedBy(['S3']);
    expect(s1.receivesCommands(1).timers).toMatchObject([{ timer: 'heartbeat', maxMs: 10 }]);
    expect(s1.receivesCommands(1).timers).toEqual([]);
    expect(s1.saves().context.commitIndex).toBe(3);
    expect(s1.firesHeartbeat().isReplicated(['S2']).context.commitIndex).toBe(5);
    expect(entriesSent(s1.receivesCommands(1))).toEqual({ S2: 1 });
  });
});

it('a deferred follower gets its batch from 32 KiB on', () => {
  const s1 = committedBy(['S3']);
  expect(entriesSent(s1.receivesCommands(32 * 1_024 - 1))).toEqual({ S3: 1 });
  expect(entriesSent(s1.receivesCommands(1))).toEqual({ S2: 2, S3: 1 });
});
