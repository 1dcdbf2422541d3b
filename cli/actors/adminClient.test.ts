import { expect, it, onTestFinished, vi } from 'vitest';
import { AdminHttpError } from '../../services/platform/operations/admin/httpAdmin.js';
import { stateText, withAdmin } from './adminClient.js';

const http = 'http://127.0.0.1:7300';

it('prints the innermost active states as dotted paths', () => {
  expect(stateText('open')).toBe('open');
  expect(stateText({ paying: { card: 'typing' }, log: {} })).toBe('paying.card.typing, log');
});

it('sends the password from the environment, whichever characters it has', async () => {
  onTestFinished(() => void vi.unstubAllEnvs().unstubAllGlobals());
  const fetch = vi.fn(async (_url: string, _init: RequestInit) => new Response('{}'));
  vi.stubGlobal('fetch', fetch).stubEnv('RAFTCHART_PASSWORD', '10 €\n%');
  await withAdmin({ http }, (admin) => admin.list({ machine: 'order' }));
  expect(fetch.mock.lastCall![1].headers).toMatchObject({
    authorization: 'Bearer 10%20%E2%82%AC%0A%25',
  });
});

it.each([
  [401, 'give it with --token'],
  [404, 'start the server with --machines'],
  [503, 'no leader'],
])('explains the status %i', async (status, text) => {
  const fail = () => Promise.reject(new AdminHttpError(status, 'no leader'));
  await expect(withAdmin({ http }, fail)).rejects.toThrow(text);
});
