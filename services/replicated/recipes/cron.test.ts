import { describe, expect, it } from 'vitest';
import { unpack } from '../model/packing/pack.js';
import { InstancesLog } from '../testSupport/instancesLog.fixture.js';
import { type CronContext, cron } from './cron.js';

const base = { type: 'claim', claim: 'a', runner: 'ann', leaseMs: 600, mayRepeat: false } as const;

/** Creates a job at log time 1,000. */
function createJob() {
  const log = new InstancesLog(cron);
  const send = (event: { type: string }, at: number) =>
    unpack(log.send(event, at).snapshot.context, 'context') as CronContext;
  send({ type: 'look' }, 1_000);
  return send;
}

describe('a job', () => {
  it('ignores ticks from before it was created', () => {
    const send = createJob();
    expect(send({ ...base, tickMs: 900, atMs: 1_100 } as never, 1_100).run).toBeUndefined();
  });

  it('does not grant a tick again whose run has ended within the same millisecond', () => {
    const [send, claim] = [createJob(), { ...base, tickMs: 1_100, atMs: 1_100 }];
    send(claim, 1_100);
    send({ type: 'done', claim: 'a', token: 1 } as never, 1_100);
    expect(send(claim, 1_100).run).toBeUndefined();
  });

  it('restarts the lease when a claim is retried', () => {
    const send = createJob();
    const claim = { ...base, tickMs: 1_100, atMs: 1_150 } as never;
    expect(send(claim, 1_200).run?.untilMs).toBe(1_800);
    expect(send(claim, 1_500).run).toMatchObject({ untilMs: 2_100, token: 1 });
  });

  it('covers the ticks that are due by both the runner’s clock and log time', () => {
    const send = createJob();
    const claim = { ...base, tickMs: 1_100, atMs: 1_350 } as never;
    expect(send(claim, 5_000).lastMs).toBe(1_350);
    const ahead = createJob();
    expect(ahead({ ...base, tickMs: 1_100, atMs: 9_000 } as never, 2_000).lastMs).toBe(2_000);
  });

  it('lets another runner claim a declined tick', () => {
    const send = createJob();
    send({ ...base, tickMs: 1_100, atMs: 1_150 } as never, 1_200);
    const { run, owedMs } = send({ type: 'decline', claim: 'a', token: 1 } as never, 1_250);
    expect([run, owedMs]).toEqual([undefined, 1_100]);
    const again = { ...base, claim: 'b', tickMs: 1_100, atMs: 1_300 } as never;
    expect(send(again, 1_300).run).toMatchObject({ tickMs: 1_100, token: 2 });
  });

  it('rejects invalid claims', () => {
    const send = createJob();
    const claimWith = (overrides: object) => () => send({ ...base, ...overrides } as never, 2_000);
    expect(claimWith({ tickMs: 1_500.5, atMs: 1_600 })).toThrow('integer times in order');
    expect(claimWith({ tickMs: 1_500, atMs: 1_400 })).toThrow('integer times in order');
    expect(claimWith({ tickMs: 1_500, atMs: 1_600, leaseMs: 0 })).toThrow('leaseMs: 0');
    expect(claimWith({ tickMs: 1_500, atMs: 1_600, runner: '' })).toThrow(
      'runner: expected a string',
    );
  });
});
