import { expect, it } from 'vitest';
import { mayEnter } from './nodeTcpFlaw.js';
import type { TlsSource } from './nodeTls.js';

const tls = {} as TlsSource;

it('requires remoteClientToken from remote clients only', () => {
  const enter = mayEnter({ remoteClientToken: 'secret' });
  expect([enter('', true), enter('', false), enter('guess', false)]).toEqual([true, false, false]);
  expect(enter('secret', false)).toBe(true);
});

it('requires clientToken from all clients', () => {
  const enter = mayEnter({ clientToken: 'one', remoteClientToken: 'two' });
  expect([enter('one', false), enter('two', false), enter('', true)]).toEqual([true, false, false]);
});

it('does not accept remoteClientToken when TLS is enabled', () => {
  expect(mayEnter({ tls, remoteClientToken: 'secret' })('secret', false)).toBe(false);
});
