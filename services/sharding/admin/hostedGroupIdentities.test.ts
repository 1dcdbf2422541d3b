/** Tests when a server counts as moved, and when its group counts as a possible copy. */
import { describe, expect, it } from 'vitest';
import { type GroupIdentity, isDisplaced, withSite } from '../shards/identity/groupIdentity.js';
import { siteOf } from './hostedGroupIdentities.js';

it.each([
  ['10.0.0.1:7101', undefined, '10.0.0.1:7101'],
  ['10.0.0.1:7101', '0.0.0.0:7101', '10.0.0.1:7101'],
  ['10.0.0.1:7101', '10.0.0.9:7101', '10.0.0.9:7101'],
  ['[fd00::1]:7101', '[fd00::9]:7102', 'fd00::9:7102'],
  ['raft-0.north:7101', '10.0.0.9:7101', 'raft-0.north:7101'],
  ['localhost:7101', '127.0.0.1:8101', 'localhost:8101'],
])('a server that is advertised at %s and listens on %s has the site %s', (named, listen, site) => {
  expect(siteOf(named, listen)).toBe(site);
});

describe('a group whose servers report their sites', () => {
  const report = (identity: GroupIdentity, text: string) => {
    const [server = '', site = ''] = text.split('@');
    return withSite(identity, { server, site, isExpected: true });
  };
  const after = (...reports: string[]) => ({
    identity: ['s1@a', 's2@b', ...reports].reduce(report, {}),
  });

  it('is not displaced if one server moves and another confirms it', () => {
    expect(isDisplaced(after('s1@x'))).toBe(true);
    expect(after('s1@x', 's2@b').identity).toEqual({ sites: { s1: 'x', s2: 'b' }, displaced: {} });
  });

  it('stays displaced if all servers move, even when a new one joins', () => {
    expect(isDisplaced(after('s1@x', 's2@y', 's1@x', 's3@z', 's3@z'))).toBe(true);
  });

  it('is not displaced once its only moved server is back', () => {
    expect(after('s1@x', 's1@a').identity).toEqual({ sites: { s1: 'a', s2: 'b' }, displaced: {} });
  });
});
