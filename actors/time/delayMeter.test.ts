import { describe, expect, it } from 'vitest';
import { DelayMeter, type MeasuredDelays } from './delayMeter.js';

function startMeter(loadSamples: number[] = []) {
  const reports: MeasuredDelays[] = [];
  const sampleCpuLoad = () => loadSamples.shift() ?? 0;
  return { meter: new DelayMeter((delays) => reports.push(delays), sampleCpuLoad), reports };
}

describe('the delay meter', () => {
  it('reports nothing while disk and process are fast', () => {
    const { meter, reports } = startMeter();
    for (let number = 0; number < 100; number++) {
      meter.recordSync(number % 10);
      meter.recordTimerDelay(number % 10);
    }
    expect(reports).toEqual([]);
  });

  it('reports a slow write at once, and again only after a large change', () => {
    const { meter, reports } = startMeter();
    for (const ms of [150, 155, 140, 150, 160]) meter.recordSync(ms);
    expect(reports).toEqual([{ syncMs: 150, pauseMs: 0, crowdMs: 0 }]);
    meter.recordSync(300);
    expect(reports.at(-1)).toEqual({ syncMs: 300, pauseMs: 0, crowdMs: 0 });
  });

  it('returns to zero after enough fast writes', () => {
    const { meter, reports } = startMeter();
    meter.recordSync(150);
    for (let number = 0; number < 30; number++) meter.recordSync(1);
    expect(reports.at(-1)).toEqual({ syncMs: 0, pauseMs: 0, crowdMs: 0 });
  });

  it('forgets an outage at the next timer', () => {
    const { meter, reports } = startMeter();
    for (const lateMs of [1_001, 0]) meter.recordTimerDelay(lateMs);
    expect(reports).toMatchObject([{ pauseMs: 400 }, { pauseMs: 0 }]);
  });

  it('caps a long pause, and lets it decay', () => {
    const { meter, reports } = startMeter();
    meter.recordTimerDelay(1_000);
    expect(reports).toEqual([{ syncMs: 0, pauseMs: 400, crowdMs: 0 }]);
    for (let number = 0; number < 30; number++) meter.recordTimerDelay(0);
    expect(reports.at(-1)).toEqual({ syncMs: 0, pauseMs: 0, crowdMs: 0 });
  });

  it('reports sustained CPU contention, but not spikes or normal load', () => {
    const { meter, reports } = startMeter([9, 1, 9, 9, 1, 3, 3, 3, 7, 8, 9]);
    for (let number = 0; number < 10; number++) meter.recordTimerDelay(0);
    expect(reports).toEqual([]);
    meter.recordTimerDelay(0);
    expect(reports).toEqual([{ syncMs: 0, pauseMs: 0, crowdMs: 600 }]);
    meter.recordTimerDelay(0);
    expect(reports.at(-1)).toEqual({ syncMs: 0, pauseMs: 0, crowdMs: 0 });
  });
});

it.each([
  ['recordSync', 'syncMs'],
  ['recordTimerDelay', 'pauseMs'],
] as const)('%s reports a delay of exactly 10 ms', (method, field) => {
  const { meter, reports } = startMeter();
  meter[method](10);
  expect(reports).toMatchObject([{ [field]: 10 }]);
});
