import { expect, it } from 'vitest';
import { assertNoPortCollisions, groupAddress, groupAddresses } from './groupPorts.js';

const servers = { s1: 'one:7101', s2: '[::1]:7101' };

it('gives each additional group its own port on the same hosts', () => {
  expect(groupAddresses(servers, 1)).toEqual(servers);
  expect(groupAddresses(servers, 3)).toEqual({ s1: 'one:7121', s2: '[::1]:7121' });
  expect(() => groupAddress({ host: 'h', port: 65_530 }, 2)).toThrow(/no room for group 2/u);
});

it('rejects servers on one host whose ports would collide', () => {
  assertNoPortCollisions({ s1: 'h:7101', s2: 'h:7102' }, 8);
  assertNoPortCollisions({ s1: 'h:7101', s2: 'h:7111' }, 1);
  const colliding = () => assertNoPortCollisions({ s1: 'h:7101', s2: 'h:7111' }, 2);
  expect(colliding).toThrow('h:7111 would be the address of s2 and s1');
});
