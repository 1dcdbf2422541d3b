/** Tests of the order in which a client dials addresses. */
import { describe, expect, it } from 'vitest';
import { nameOf, ServerAddresses } from './serverAddresses.js';

const at = (name: string) => ({ host: name, port: 1 });
const all = (names: string) => names.split('').map(at);

/** Dials `count` times without success, and returns the hosts in order. */
function dials(addresses: ServerAddresses, count: number): string {
  const dialed = Array.from({ length: count }, () => {
    const address = addresses.next();
    addresses.lost(address);
    return nameOf(address)[0];
  });
  return dialed.join('');
}

describe('a client', () => {
  it('cycles through its seeds from a random start', () => {
    expect(dials(new ServerAddresses(all('abc'), 0), 7)).toBe('abcabca');
    expect(dials(new ServerAddresses(all('abc'), 0.5), 4)).toBe('bcab');
    expect(new ServerAddresses(all('a'), 0).isSingle).toBe(true);
  });

  it('moves to the next server after losing the current one', () => {
    const addresses = new ServerAddresses(all('abc'), 0);
    for (const next of 'abca') {
      const address = addresses.next();
      expect(nameOf(address)[0]).toBe(next);
      addresses.answered(address);
    }
  });

  it('prefers advertised addresses that include the one it dialed', () => {
    const addresses = new ServerAddresses(all('abc'), 0);
    const first = addresses.next();
    addresses.answered(first);
    addresses.told(all('ade'), first);
    addresses.lost(first);
    expect(addresses.isGuess(at('d'))).toBe(false);
    expect(dials(addresses, 8)).toBe('debcadeb');
  });

  it('keeps trusting the advertised addresses of a server that is leaving', () => {
    const addresses = new ServerAddresses(all('ab'), 0);
    const first = addresses.next();
    addresses.answered(first);
    addresses.told(all('abcd'), first);
    addresses.told(all('cd'), first);
    addresses.lost(first);
    expect(addresses.isGuess(at('c'))).toBe(false);
    expect(dials(addresses, 7)).toBe('cdbcdab');
  });

  it('prefers its seeds if the cluster advertises other addresses', () => {
    const addresses = new ServerAddresses(all('ab'), 0);
    const first = addresses.next();
    addresses.answered(first);
    addresses.told(all('xy'), first);
    addresses.lost(first);
    expect(addresses.isGuess(at('x'))).toBe(true);
    // An unverified address that failed is not dialed again.
    expect(dials(addresses, 8)).toBe('bxyababa');
    expect(addresses.isSingle).toBe(false);
  });
});
