import { expect, it } from 'vitest';
import { AdminClient } from './adminClient.js';

/** Returns a client's result for the last report. Its seed address dies after the first one. */
function fetchAll(...reports: Record<string, string>[]): unknown {
  let [text, result]: [string, unknown] = ['', undefined];
  const client = new AdminClient(['seed:1'], (address, _command, _timeoutMs, done) =>
    done(
      address === 'seed:1' && result ? { type: 'silent', text: 'down' } : { type: 'json', text },
    ),
  );
  for (const foundings of reports) {
    const groups = Object.entries(foundings).map(([name, founding]) => ({
      name,
      founding,
      slots: 1,
      fronts: ['learned:1'],
    }));
    text = JSON.stringify({ plan: 1, groups });
    client.fetchReport((report) => void (result = report));
  }
  return result;
}

it('recognizes its cluster by a group that the latest report lacked', () => {
  const result = fetchAll({ main: 'a', leaving: 'b' }, { leaving: 'b' }, { main: 'a' });
  expect(result).toMatchObject({ groups: [{ name: 'main' }] });
});

it('keeps rejecting another cluster whose group has the same name', () => {
  const result = fetchAll({ main: 'a' }, { main: 'a' }, { main: 'x' }, { main: 'x' });
  expect(result).toBe('the server at learned:1 belongs to another cluster');
});
