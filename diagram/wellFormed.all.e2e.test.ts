/** Checks with a browser's parsers that any text in a chart or a run yields well-formed markup. */
import * as fc from 'fast-check';
import { type Browser, type Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import type { Film } from '../sim/analysis/runRecording.js';
import { needs } from '../testSupport/programs.js';
import { drawBesideSource } from '../tools/pictures/chartWithSource.js';
import { toHtml } from '../ui/runPage/toHtml.js';
import { toSvg as runToSvg } from '../ui/runPage/toSvg.js';
import { chromiumProgram, launchChromium } from '../ui/testSupport/browser.fixture.js';
import { brokenFilm } from '../ui/testSupport/pageFilms.fixture.js';
import { chartOf } from './chart.js';
import { toOverviewSvg, toSvg } from './drawing/toSvg.js';
import { toScxml } from './formats/toScxml.js';

const markup = [']]>', '--', '<!--', '-->', '<', '&', '&#0;', '"', "'", '</script>', '</title>'];
const characters = ['\0', '\x08', '\x1b', '\x85', '\n', '\ud800', '\udc00', '\ufffe', '\uffff'];
const anyText = fc.string({
  unit: fc.constantFrom(...markup, ...characters, 'a', ' ', '😀'.repeat(61)),
  minLength: 1,
});
const options = { seed: 1, numRuns: 30 };

describe('any text', needs(chromiumProgram), () => {
  let browser: Browser;
  let page: Page;
  beforeAll(async () => {
    browser = await launchChromium();
    page = await browser.newPage();
  });
  afterAll(() => browser?.close());

  /** Parses the text in the browser, and evaluates `query` on the document. */
  function parse(text: string, type: string, query: string): Promise<unknown> {
    // Writing a file would hide a lone surrogate behind a replacement character.
    expect(text).not.toMatch(/\p{Cs}/u);
    return page.evaluate(
      `new DOMParser().parseFromString(${JSON.stringify(text)}, '${type}').${query}`,
    );
  }

  async function expectWellFormed(xml: string): Promise<void> {
    const error = await parse(xml, 'text/xml', "querySelector('parsererror')?.textContent");
    expect(error).toBeUndefined();
  }

  it('in a chart yields well-formed SVG and SCXML', async () => {
    const property = fc.property(anyText, async (text) => {
      const transition = { target: 'end', guard: text, actions: text, description: text };
      const state = { description: text, tags: text, meta: { text }, entry: text };
      const chart = chartOf(
        createMachine({
          id: text,
          initial: 'start',
          states: {
            start: { ...state, on: { [text]: transition }, after: { [text]: 'end' } },
            [`state ${text}`]: { invoke: { id: text, src: text, onDone: 'end' } },
            end: { type: 'final', output: text },
          },
        }),
      );
      const svg = await toSvg(chart);
      const beside = drawBesideSource({ title: text, source: text, chart, svg });
      for (const xml of [svg, beside, toOverviewSvg(chart), toScxml(chart)]) {
        await expectWellFormed(xml);
      }
    });
    await fc.assert(property, options);
  });

  it('in a run yields well-formed SVG, and HTML with the same elements', async () => {
    const film = brokenFilm();
    const filmWith = (text: string): Film => {
      const violation = { ...film.run.violations[0]!, law: text, sentence: text, detail: text };
      const history = film.run.history.map((item) => ({ ...item, input: text, output: text }));
      return { ...film, run: { ...film.run, violations: [violation], history } };
    };
    const elementCount = (text: string) =>
      parse(toHtml(filmWith(text), { command: text }), 'text/html', "querySelectorAll('*').length");
    const expected = await elementCount('plain');
    const property = fc.property(anyText, async (text) => {
      const marks = [{ server: 's1', from: 0, to: 3_000, said: text }];
      await expectWellFormed(runToSvg(filmWith(text), undefined, { marks, notes: [text] }));
      expect(await elementCount(text)).toBe(expected);
    });
    await fc.assert(property, options);
  });
});
