/** Tests a configuration's voters, replication targets and encoding (§6). */
import { describe, expect, it } from 'vitest';
import { members } from '../../testSupport/charts/script.js';
import {
  configuration,
  decodeConfiguration,
  encodeConfiguration,
  noConfiguration,
  serversOf,
} from './configuration.js';

describe('configuration', () => {
  it('excludes learners from the voters, but not from replication (thesis §4.2.1)', () => {
    const config = configuration(4, members(['S1', 'S2'], ['S3']));
    expect(config.index).toBe(4);
    expect(config.voters).toEqual([['S1', 'S2']]);
    expect(serversOf(config)).toEqual(['S1', 'S2', 'S3']);
  });

  it('has two voter sets while joint, and lists each server once (§6)', () => {
    const config = configuration(4, members(['S1', 'S4'], ['S5']), members(['S1', 'S2']));
    expect(config.voters).toEqual([
      ['S1', 'S4'],
      ['S1', 'S2'],
    ]);
    expect(serversOf(config)).toEqual(['S1', 'S4', 'S5', 'S2']);
  });

  it('survives encoding and decoding', () => {
    const member = { id: 'S1', storeId: 'a1b2', address: '127.0.0.1:7101', role: 'voter' as const };
    const written = configuration(9, [member], members(['S2'], ['Sé']));
    expect(decodeConfiguration(9, encodeConfiguration(written))).toEqual(written);
  });

  it('is empty before bootstrap', () => {
    expect(serversOf(noConfiguration)).toEqual([]);
    expect(noConfiguration.voters).toEqual([[]]);
  });
});
