import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { loadMachinesModule } from './machinesModule.js';

const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-'));
afterAll(() => rmSync(folder, { recursive: true }));

it.each([
  ['empty.mjs', 'export const size = 1;', 'exports no machines'],
  ['named.mjs', 'export const all = Object.assign(() => {}, { upgrade() {} });', 'as all; name it'],
  ['throws.mjs', 'throw new Error("no database");', /cannot be loaded: .*no database/u],
  ['lines.mjs', 'throw new Error("invalid:\\n- PORT");', 'cannot be loaded: invalid: - PORT'],
  ['missing.mjs', undefined, 'there is no file'],
])('says why %s cannot be served', async (name, source, message) => {
  const file = path.join(folder, name);
  if (source !== undefined) writeFileSync(file, source);
  await expect(loadMachinesModule(file)).rejects.toThrow(message);
});
