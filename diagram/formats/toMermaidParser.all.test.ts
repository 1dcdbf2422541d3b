import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { server } from '../../machines/server.js';
import { chartOf } from '../chart.js';
import { everything, hostile } from '../testSupport/everything.fixture.js';
import { withActive } from '../withActive.js';
import { withCoverage } from '../withCoverage.js';
import { toMermaid } from './toMermaid.js';

/** Loads Mermaid's parser, with a stub for its sanitizer, which needs a DOM. */
async function loadMermaid() {
  const { default: purify } = await import('dompurify' as string);
  Object.assign(purify, { addHook: () => {}, sanitize: (text: string) => text });
  return (await import('mermaid')).default;
}

describe('the Mermaid text of a chart', () => {
  it("is accepted by Mermaid's parser", async () => {
    const mermaid = await loadMermaid();
    const marked = withActive(withCoverage(chartOf(server), {}), ['leader.serving']);
    for (const chart of [chartOf(everything), chartOf(hostile), chartOf(server), marked]) {
      expect(await mermaid.parse(toMermaid(chart))).toMatchObject({ diagramType: 'stateDiagram' });
    }
    await expect(mermaid.parse('stateDiagram-v2\n  a --> b : ::: -->')).rejects.toThrow('line 2');
  });

  it('is accepted for any state ids, including keywords in any letter case', async () => {
    const mermaid = await loadMermaid();
    const words = [
      ['Note', 'default', 'scale', 'href', 'as', 'classDef', 'stateDiagram', 'end', 'state'],
      ['click', 'class', 'style', 'direction', 'accTitle', 'accDescr', 'title', 'fork', 'TB'],
    ].flat();
    const name = fc.oneof(
      fc.tuple(fc.constantFrom(...words), fc.nat(2)).map(([word, casing]) => {
        return [word, word.toUpperCase(), word.toLowerCase()][casing]!;
      }),
      fc.string({ unit: 'binary', minLength: 1, maxLength: 5 }).filter((id) => !/[.#]/u.test(id)),
    );
    const names = fc.uniqueArray(name, { minLength: 2, maxLength: 6 });
    const property = fc.property(names, fc.nat(5), async (ids, outer) => {
      const on = { go: { target: `#${ids[0]}` } };
      const inner = { initial: 'x', states: { x: {} }, entry: 'begin' };
      const states = ids.map((id, n) => [`s${n}`, { id, on, ...(n === outer ? inner : {}) }]);
      const machine = createMachine({
        id: 'm',
        initial: 's0',
        states: Object.fromEntries(states),
      } as never);
      const text = toMermaid(withActive(chartOf(machine), [ids[0]!]));
      expect(await mermaid.parse(text), text).toMatchObject({ diagramType: 'stateDiagram' });
    });
    await fc.assert(property, { seed: 1, numRuns: 60 });
  });
});
