import { expect, it } from 'vitest';
import { challengeSecretsOf, createTokenCheck } from './nodeTcpSecurity.js';
import type { TlsSource } from './nodeTls.js';

const tls = {} as TlsSource;
const secrets = { clientToken: 'new', previousSecret: 'old' };

it('requires the token, or the previous one, from all clients', () => {
  expect(['new', 'old', 'guess', ''].filter(createTokenCheck(secrets))).toEqual(['new', 'old']);
});

it('without a token, admits everybody without TLS and nobody with it', () => {
  expect(createTokenCheck({ previousSecret: 'old' })('')).toBe(true);
  expect(createTokenCheck({ tls, previousSecret: 'old' })('old')).toBe(false);
});

it('uses a challenge only without TLS', () => {
  expect(challengeSecretsOf(secrets)).toEqual(['new', 'old']);
  expect(challengeSecretsOf({ ...secrets, tls })).toEqual([]);
});
