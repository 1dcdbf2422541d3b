import { expect, it } from 'vitest';
import { createTokenCheck } from './nodeTcpSecurity.js';
import type { TlsSource } from './nodeTls.js';

const tls = {} as TlsSource;

it('requires remoteClientToken from remote clients only', () => {
  const isAllowed = createTokenCheck({ remoteClientToken: 'secret' });
  expect([isAllowed('', true), isAllowed('', false), isAllowed('guess', false)]).toEqual([
    true,
    false,
    false,
  ]);
  expect(isAllowed('secret', false)).toBe(true);
});

it('requires clientToken from all clients', () => {
  const isAllowed = createTokenCheck({ clientToken: 'one', remoteClientToken: 'two' });
  expect([isAllowed('one', false), isAllowed('two', false), isAllowed('', true)]).toEqual([
    true,
    false,
    false,
  ]);
});

it('does not accept remoteClientToken when TLS is enabled', () => {
  expect(createTokenCheck({ tls, remoteClientToken: 'secret' })('secret', false)).toBe(false);
});
