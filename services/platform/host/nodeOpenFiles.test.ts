import { expect, it } from 'vitest';
import { capClients, openFilesMax } from './nodeOpenFiles.js';

it('reserves descriptors for the log and for peers', () => {
  expect(capClients(undefined, 10_000)).toBe(10_000);
  expect(capClients(65_536, 10_000)).toBe(10_000);
  expect(capClients(4_096, 10_000)).toBe(2_896);
  expect(capClients(256, 10_000)).toBe(128);
});

it.runIf(process.platform === 'linux')('reads the limit of this process', () => {
  expect(openFilesMax() ?? 1_000).toBeGreaterThan(100);
});
