/** Replaces the fixed limits of replicated actors for one run, so that a few events reach them. */

import { erasureLimits } from '../../services/replicated/admin/awaitPurge.js';
import { decisionLimits } from '../../services/replicated/log/results/decisions.js';
import { limits } from '../../services/replicated/model/limits.js';
import { receiptLimits } from '../../services/replicated/model/state/ids/receipts.js';
import { commandLimits } from '../../services/replicated/model/state/instanceCommand.js';
import { messageLimits } from '../../services/replicated/model/state/outbox.js';
import { workerLimits } from '../../services/replicated/model/workerProtocol.js';
import { scanLimits } from '../../services/replicated/reads/listing/scanLimits.js';
import { systemLimits } from '../../services/replicated/step/evaluation/actorSystem.js';
import type { Dice } from '../runs/dice.js';

const tables = [
  limits,
  systemLimits,
  messageLimits,
  commandLimits,
  receiptLimits,
  workerLimits,
  decisionLimits,
  erasureLimits,
  scanLimits,
] as const;

type KeysOf<T> = T extends unknown ? keyof T : never;
export type LimitOverrides = Readonly<Partial<Record<KeysOf<(typeof tables)[number]>, number>>>;

/** Returns the function that restores the limits. */
export function overrideLimits(overrides: LimitOverrides): () => void {
  const saved = tables.map((table) => ({ ...table }));
  for (const [name, value] of Object.entries(overrides))
    Reflect.set(tables.find((table) => name in table)!, name, value);
  return () => {
    for (const [n, table] of tables.entries()) Object.assign(table, saved[n]);
  };
}

/** Draws limits that only divide work among entries and responses, and so change no outcome. */
export function drawBudgets(dice: Dice): LimitOverrides {
  return Object.fromEntries(
    dice.subset<[keyof LimitOverrides, number]>(0, 4, [
      ['workPerEntryMax', 1_500],
      ['firedPerTickMax', 1],
      ['firedPerCommandMax', 0],
      ['responseLengthMax', 100],
      ['batchResultLengthMax', 100],
      ['chainLengthMax', 1],
      ['deliveredPerEntryMax', 1],
      ['batchCountMax', 1],
      ['assignmentsMax', 1],
      ['entriesPerScanMax', 1],
    ]),
  );
}
