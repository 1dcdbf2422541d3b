import { describe, expect, it } from 'vitest';
import { catalogue } from './catalogue.fixture.js';
import type { FaultKind } from './fault.js';
import { faultRules, survivableKinds } from './faults.js';

const rows = Object.entries(catalogue);

describe('the catalogue of faults', () => {
  it('has 77 rows, each with a mechanism or a reason why there is none', () => {
    const counts = { N: 20, P: 13, C: 5, D: 13, K: 8, M: 7, S: 6, X: 3, B: 2 };
    const ids = Object.entries(counts).flatMap(([letter, count]) =>
      Array.from({ length: count }, (_, n) => `${letter}${n + 1}`),
    );
    expect(Object.keys(catalogue)).toEqual(ids);
    for (const [id, { description, kinds = [], inRuns, notInRuns }] of rows) {
      expect(description, id).not.toBe('');
      const isInRuns = kinds.length > 0 || inRuns !== undefined;
      expect(isInRuns, id).toBe(notInRuns === undefined);
    }
  });

  it('lists for each row exactly the fault kinds that refer to it', () => {
    const byId: Record<string, FaultKind[]> = {};
    for (const [kind, { ids }] of Object.entries(faultRules)) {
      for (const id of ids) (byId[id] ??= []).push(kind as FaultKind);
    }
    const kindsByRow = rows.flatMap(([id, { kinds = [] }]) =>
      kinds.length > 0 ? [[id, [...kinds].sort()]] : [],
    );
    const rowsByKinds = Object.entries(byId).map(([id, kinds]) => [id, kinds.sort()]);
    expect(Object.fromEntries(kindsByRow)).toEqual(Object.fromEntries(rowsByKinds));
  });

  it('excludes only restoreCopy from the survivable faults', () => {
    const excluded = (Object.keys(faultRules) as FaultKind[]).filter(
      (kind) => !survivableKinds.includes(kind),
    );
    expect(excluded).toEqual(['restoreCopy']);
  });
});
