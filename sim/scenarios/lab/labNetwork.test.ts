import { describe, expect, it } from 'vitest';
import type { NetworkFault, OutgoingMessage } from '../../network/activeFaults.js';
import { reorderingNetwork, unreliableNetwork } from './labNetwork.js';

/** Applies a fault to `count` messages of one type, and returns them. */
function applyFault(fault: NetworkFault, type: string, count: number): OutgoingMessage[] {
  return Array.from({ length: count }, (_, number) => {
    const message = { from: 0, to: 1, link: 1, number, type, isLost: false, extraMs: 0 };
    fault.touches!(message as unknown as OutgoingMessage);
    return message as unknown as OutgoingMessage;
  });
}

describe('the unreliable network of the labs', () => {
  const requests = applyFault(unreliableNetwork(1), 'AppendEntriesRequest', 20_000);
  const responses = applyFault(unreliableNetwork(1), 'AppendEntriesResponse', 20_000);

  it('drops a tenth of the requests and of the responses', () => {
    for (const messages of [requests, responses]) {
      const lost = messages.filter(({ isLost }) => isLost).length;
      expect(lost / messages.length).toBeCloseTo(0.1, 1);
    }
  });

  it('delays requests by 0 to 26 ms, and responses not at all', () => {
    const delays = new Set(requests.map(({ extraMs }) => extraMs));
    expect([...delays].sort((a, b) => a - b)).toEqual(Array.from({ length: 27 }, (_, ms) => ms));
    expect(responses.every(({ extraMs }) => extraMs === 0)).toBe(true);
  });
});

describe('the reordering of the labs', () => {
  it('delays two in three responses by 200 to 2,199 ms, mostly by less than 1,200', () => {
    const responses = applyFault(reorderingNetwork(1), 'RequestVoteResponse', 20_000);
    const delays = responses.map(({ extraMs }) => extraMs).filter((ms) => ms > 0);
    expect(delays.length / responses.length).toBeCloseTo(2 / 3, 1);
    expect(Math.min(...delays)).toBe(200);
    expect(Math.max(...delays)).toBeLessThanOrEqual(2_199);
    const short = delays.filter((ms) => ms < 1_200).length;
    expect(short / delays.length).toBeGreaterThan(0.8);
  });

  it('does not affect requests', () => {
    const requests = applyFault(reorderingNetwork(1), 'RequestVoteRequest', 100);
    expect(requests.every(({ extraMs }) => extraMs === 0)).toBe(true);
  });
});
