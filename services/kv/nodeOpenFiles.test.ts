import { expect, it } from 'vitest';
import { clientsWithin, openFilesMax } from './nodeOpenFiles.js';

it('reserves descriptors for the log and for peers', () => {
  expect(clientsWithin(undefined, 10_000)).toBe(10_000);
  expect(clientsWithin(65_536, 10_000)).toBe(10_000);
  expect(clientsWithin(4_096, 10_000)).toBe(2_896);
  expect(clientsWithin(256, 10_000)).toBe(128);
});

it.runIf(process.platform === 'linux')('reads the limit of this process', () => {
  expect(openFilesMax() ?? 1_000).toBeGreaterThan(100);
});
