import { expect, it } from 'vitest';
import { AdminHttpError } from '../../services/operations/admin/httpAdmin.js';
import { stateText, withAdmin } from './adminClient.js';

const http = 'http://127.0.0.1:7300';

it('prints the innermost active states as dotted paths', () => {
  expect(stateText('open')).toBe('open');
  expect(stateText({ paying: { card: 'typing' }, log: {} })).toBe('paying.card.typing, log');
});

it('rejects a malformed token without printing it', async () => {
  await expect(withAdmin({ http, token: 'secret\n' }, async () => 1)).rejects.toThrow(
    /^a token has only letters, digits and any of \. _ ~ -$/u,
  );
});

it.each([
  [401, 'give it with --token'],
  [404, 'start the server with --machines'],
  [503, 'no leader'],
])('explains the status %i', async (status, text) => {
  const fail = () => Promise.reject(new AdminHttpError(status, 'no leader'));
  await expect(withAdmin({ http }, fail)).rejects.toThrow(text);
});
