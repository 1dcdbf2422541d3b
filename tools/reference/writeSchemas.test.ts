import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { scopeOf } from '../../cli/simulator/runBatchOptions.js';
import { campaignResult } from '../../cli/simulator/simulationReport.js';
import { campaign } from '../../properties/search/campaign.js';
import { play } from '../../properties/search/play.js';
import { schedules } from '../../properties/search/schedules.js';
import { triggerSchema } from '../../sim/format/faultSchema.js';
import { parseJson } from '../../sim/format/parseJson.js';
import { resultSchema } from '../../sim/format/resultFormat.js';
import { scheduleSchema } from '../../sim/format/scheduleFormat.js';
import { slow } from '../../testSupport/sampling.js';
import { publishedSchemas, writeSchemas } from './writeSchemas.js';

const folder = new URL('../../docs/schemas/', import.meta.url);

interface Published {
  readonly $defs?: Readonly<Record<string, unknown>>;
}

/** Inlines the `$ref`s of a schema, and drops its `$defs`. */
function resolved(value: unknown, $defs: Published['$defs'] = {}): unknown {
  if (Array.isArray(value)) return value.map((item) => resolved(item, $defs));
  if (typeof value !== 'object' || value === null) return value;
  const { $ref } = value as { readonly $ref?: string };
  if ($ref !== undefined) return resolved($defs[$ref.slice('#/$defs/'.length)], $defs);
  const parts = Object.entries(value).filter(([name]) => name !== '$defs');
  return Object.fromEntries(parts.map(([name, part]) => [name, resolved(part, $defs)]));
}

describe('the published schemas', () => {
  it('are up to date (if not: node .build/tools/reference/writeSchemas.js)', () => {
    const texts = writeSchemas();
    for (const [name, text] of texts) {
      expect(readFileSync(new URL(name, folder), 'utf8'), name).toBe(text);
    }
    expect([...texts.keys()].sort()).toEqual(readdirSync(folder).sort());
  });

  it('are equivalent to those that the parsers use', () => {
    for (const [name, text] of writeSchemas()) {
      const { $defs, ...read } = JSON.parse(text) as Published;
      const checkedWith: unknown = JSON.parse(JSON.stringify(publishedSchemas.get(name)));
      expect(resolved(read, $defs), name).toEqual(checkedWith);
    }
  });

  it('are all linked from docs/internals/formats.md, which names every field of a schedule', () => {
    const page = readFileSync(new URL('../internals/formats.md', folder), 'utf8');
    for (const name of publishedSchemas.keys()) expect(page).toContain(`](../schemas/${name})`);
    const fields = Object.keys(scheduleSchema.properties!);
    for (const name of [...fields, ...triggerSchema.enum!]) expect(page).toContain(`\`${name}\``);
  });
});

describe('the result of a campaign', () => {
  it('matches its schema, even with violations', slow, () => {
    const broken = { server: 's1', at: 3, law: 'A law', sentence: 'It holds.', detail: 'not' };
    const steps = campaign({
      schedules: schedules({ servers: [3], forMs: 500 }),
      play: (testCase) => {
        const run = play(testCase);
        return testCase.seed % 2 === 0 ? run : { ...run, ok: false, violations: [broken] };
      },
      runs: 4,
      shrinkRunsMax: 0,
    });
    const [last] = [...steps].slice(-1);
    expect(last!.failures.length).toBeGreaterThan(0);
    const scope = scopeOf({ runs: 4, servers: [3], faults: ['crash'] }, undefined);
    const text = JSON.stringify(campaignResult(last!, 12.5, scope));
    expect(parseJson(text, resultSchema, 'r')).toEqual(JSON.parse(text));
  });
});
