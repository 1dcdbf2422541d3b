import { describe, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { chartOf } from './chart.js';
import { toSvg } from './drawing/toSvg.js';
import { toDot } from './formats/toDot.js';
import { toJson } from './formats/toJson.js';
import { toMermaid } from './formats/toMermaid.js';
import { toPlantUml } from './formats/toPlantUml.js';
import { toScxml } from './formats/toScxml.js';
import { everything, expectedFragments } from './testSupport/everything.fixture.js';

const chart = chartOf(everything);

const characterOf = (code: string, radix: number) => String.fromCodePoint(parseInt(code, radix));

/** The text of each format, with its escapes decoded. */
const decodedText: Readonly<Record<string, () => string | Promise<string>>> = {
  mermaid: () => toMermaid(chart).replace(/#(\d+);/g, (_, code) => characterOf(code, 10)),
  plantUml: () => {
    return toPlantUml(chart).replace(/<U\+([\da-f]+)>/g, (_, code) => characterOf(code, 16));
  },
  dot: () => toDot(chart).replace(/\\(["\\])/g, '$1'),
  json: () => toJson(chart),
  scxml: () => toScxml(chart),
  svg: async () => (await toSvg(chart, { detail: 'full' })).replace(/<\/?tspan[^>]*>/g, ''),
};

describe('a machine that uses every XState feature', () => {
  it.each(Object.keys(decodedText))('is shown completely in %s', async (format) => {
    const text = (await decodedText[format]!()).toLowerCase();
    expect(expectedFragments.filter((item) => !text.includes(item.toLowerCase()))).toEqual([]);
  });

  it('gives the same bytes each time, in every format', async () => {
    for (const write of [toMermaid, toPlantUml, toDot, toJson, toScxml, toSvg]) {
      expect(await write(chartOf(everything))).toBe(await write(chart));
    }
  });
});

describe('the JSON of a chart', () => {
  it('has a format version, and omits what a state or transition does not have', () => {
    const states = { a: { on: { go: { guard: 'isUp', target: 'b', actions: 'act' } } }, b: {} };
    const machine = createMachine({ id: 'm', initial: 'a', states } as never);
    const document = JSON.parse(toJson(chartOf(machine)));
    expect(document).toMatchObject({ format: 'raftchart-chart', version: 1, chart: { id: 'm' } });
    expect(document.chart.states[0]).toEqual({
      id: 'm.a',
      name: 'a',
      type: 'atomic',
      tags: [],
      entry: [],
      exit: [],
      invokes: [],
      states: [],
      transitions: [
        {
          line: 'a: go line 1',
          event: 'go',
          trigger: 'event',
          type: 'go',
          guard: 'isUp',
          condition: { name: 'isUp' },
          rules: ['act'],
          targets: ['m.b'],
          isInternal: false,
          isForbidden: false,
          reenters: false,
        },
      ],
    });
  });
});
