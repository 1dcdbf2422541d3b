import { expect, it } from 'vitest';
import { appendEntries } from '../../testSupport/charts/script.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import { clockScheduler } from './clockScheduler.js';
import { type Link, Links } from './linkOperators.js';

it('a link gets the seed with each RPC, and no RPC after it is closed', () => {
  const seeds: unknown[] = [];
  const link: Link = (rpcs$) => {
    rpcs$.subscribe(({ seed }) => seeds.push(seed));
    return rpcs$;
  };
  const scheduler = clockScheduler(new ManualClock());
  const links = new Links({ link, scheduler, from: 'S2', seed: 7, deliver() {} });
  links.open('S1');
  links.send('S1', appendEntries({ term: 2 }));
  links.close();
  links.send('S1', appendEntries({ term: 2 }));
  expect(seeds).toEqual([7]);
});
