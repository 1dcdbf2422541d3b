import { expect, it } from 'vitest';
import { assertNoOpenPort } from './openPorts.js';

type Arguments = Parameters<typeof assertNoOpenPort>;

const admin = { commandPort: 'admin port' } as const;
const [acl, clientToken, token] = ['user a on >p', 'secret', 'secret'];

it.each<Arguments>([
  [{}, { ...admin, liveView: {} }],
  [{ password: 'p' }, { ...admin, liveView: { adminToken: token } }],
  [{ clientToken }, { commandPort: undefined }],
  [{ clientToken, noPasswordBeyondLoopback: true }, admin],
  [
    { clientToken, acl },
    { ...admin, liveView: { token } },
  ],
])('accepts %o with %o', (...args) => {
  expect(() => assertNoOpenPort(...args)).not.toThrow();
});

it.each<[...Arguments, string]>([
  [{ acl }, admin, 'Raft port'],
  [{ clientToken, password: '' }, admin, 'admin port'],
  [{ tls: { ca: '' } }, admin, 'admin port'],
  [{}, { ...admin, liveView: { token } }, 'Raft port and its admin port'],
  [{ clientToken, acl }, { ...admin, liveView: { adminToken: token } }, 'console'],
])('refuses %o with %o, and names the %s', (credentials, ports, names) => {
  expect(() => assertNoOpenPort(credentials, ports)).toThrow(`but its ${names} would demand none`);
});
