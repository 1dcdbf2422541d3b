import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../testSupport/sampling.js';
import { lineOfPath, offsetOfPath } from './jsonLocation.js';

describe('the location of a value', () => {
  it('is where the value begins, despite brackets and quotes in earlier strings', () => {
    const text = '{\n "a": [1, {"b \\" ]": "}"},\n  "x,"],\n "c": {"d": -2.5e3}\n}';
    expect(lineOfPath(text, ['a', 1, 'b " ]'])).toBe(2);
    expect(lineOfPath(text, ['a', 2])).toBe(3);
    expect(text.slice(offsetOfPath(text, ['c', 'd']), -3)).toBe('-2.5e3');
    expect(lineOfPath(text, ['c', 'missing'])).toBe(4);
    expect(lineOfPath(text, ['a', 9])).toBe(2);
  });

  it('is found for every value of every document', slow, () => {
    const property = fc.property(fc.jsonValue(), fc.nat(4), (value, indent) => {
      const text = JSON.stringify(value, undefined, indent);
      const visit = (node: unknown, path: readonly (string | number)[]) => {
        const rest = text.slice(offsetOfPath(text, path));
        const first =
          typeof node === 'object' && node !== null
            ? Array.isArray(node)
              ? '['
              : '{'
            : JSON.stringify(node);
        expect(rest.startsWith(first)).toBe(true);
        if (Array.isArray(node)) node.forEach((item, index) => visit(item, [...path, index]));
        else if (typeof node === 'object' && node !== null) {
          for (const [name, child] of Object.entries(node)) visit(child, [...path, name]);
        }
      };
      visit(JSON.parse(text), []);
    });
    fc.assert(property, { seed: 1, numRuns: 300 });
  });
});
