import { expect, it } from 'vitest';
import { TcpTwins } from './nodeTcpDuplicateIds.js';

it('warns when connections of one server id replace each other frequently', () => {
  const twins = new TcpTwins();
  const answers = [0, 50, 100, 150].map((atMs) =>
    twins.replaced('s2', '10.0.0.2', '10.0.0.9', atMs),
  );
  expect(answers.slice(0, 3)).toEqual([undefined, undefined, undefined]);
  expect(answers[3]).toMatch(
    /two processes run as this server, at 10\.0\.0\.2 and at 10\.0\.0\.9/u,
  );
});

it('does not warn about occasional reconnections', () => {
  const twins = new TcpTwins();
  const minute = 60_000;
  for (let at = 0; at < 20; at++)
    expect(twins.replaced('s2', '10.0.0.2', '10.0.0.2', at * minute)).toBeUndefined();
});
