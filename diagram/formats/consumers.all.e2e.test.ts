/** Renders random charts with Mermaid, Graphviz and PlantUML, and reads the pictures. */
import { spawnSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { describe, expect, it, onTestFinished } from 'vitest';
import { needs } from '../../testSupport/programs.js';
import { chromiumProgram, launchChromium } from '../../ui/testSupport/browser.fixture.js';
import { type Chart, chartOf, statesOf } from '../chart.js';
import { toSvg } from '../drawing/toSvg.js';
import { awkwardWords, randomMachines } from '../testSupport/randomCharts.fixture.js';
import { toDot } from './toDot.js';
import { toMermaid } from './toMermaid.js';
import { toPlantUml } from './toPlantUml.js';

/** Each transition has an event of its own, so its text shows that the transition arrived. */
const charts = randomMachines(60, {
  names: awkwardWords,
  eventOf: (serial, pick) => `${pick(awkwardWords)} e${serial}e`,
  guardOf: (pick) => pick([undefined, pick(awkwardWords)]),
})
  .map((machine) => chartOf(machine))
  .filter((chart) => statesOf(chart).length <= 18)
  .slice(0, 16);

/** Returns the names, events and guards of a chart that a picture lacks. Ignores white space. */
function missingTexts(chart: Chart, shown: string): readonly string[] {
  const texts = statesOf(chart).flatMap(({ id, name, transitions }) => [
    ...(id === chart.id ? [] : [name]),
    ...transitions.map(({ event, guard }) => (guard === undefined ? event : `${event} [${guard}]`)),
  ]);
  const squeezed = (text: string) => text.replace(/\s/gu, '');
  return texts.filter((text) => !squeezed(shown).includes(squeezed(text)));
}

/** Returns the content of the text elements of an SVG. */
function textOf(svg: string): string {
  const entities: Readonly<Record<string, string>> = { lt: '<', gt: '>', amp: '&', quot: '"' };
  return [...svg.matchAll(/<text\b.*?<\/text>/gsu)]
    .map(([element]) => element.replace(/<[^>]*>/gu, ''))
    .join('')
    .replace(/&(#?\w+);/gu, (_, name: string) => {
      return entities[name] ?? String.fromCodePoint(Number(name.replace('#', '0')));
    });
}

describe('every state and transition of a random chart, in any script', () => {
  it('is drawn by Mermaid', needs(chromiumProgram), async () => {
    const browser = await launchChromium();
    onTestFinished(() => browser.close());
    const page = await browser.newPage();
    const path = createRequire(import.meta.url).resolve('mermaid/dist/mermaid.min.js');
    await page.addScriptTag({ path });
    for (const [i, chart] of charts.entries()) {
      const text = toMermaid(chart);
      const { shown, arrows } = await page.evaluate<{ shown: string; arrows: number }>(`
        mermaid.render('chart${i}', ${JSON.stringify(text)}).then(({ svg }) => {
          document.body.innerHTML = svg;
          const heads = [...document.querySelectorAll('path.marker')];
          const paths = heads.map((head) => head.previousElementSibling);
          const arrows = paths.filter((path) => path.getTotalLength() > 1).length;
          return { shown: document.body.textContent, arrows };
        }).catch((error) => ({ shown: error.message, arrows: error.message }))`);
      expect.soft(missingTexts(chart, shown), text).toEqual([]);
      expect.soft(arrows, text).toBe(text.split(' --> ').length - 1);
    }
  });

  it('is drawn by Graphviz', needs('dot'), () => {
    for (const chart of charts) {
      const input = toDot(chart);
      const { stdout, status } = spawnSync('dot', ['-Tsvg'], { input, encoding: 'utf8' });
      expect.soft([status, missingTexts(chart, textOf(stdout))], input).toEqual([0, []]);
      expect.soft(stdout.split('class="edge"').length, input).toBe(input.split('" -> "').length);
    }
  });

  it('is drawn by PlantUML', needs('plantuml'), () => {
    const texts = charts.map(toPlantUml);
    const { stdout } = spawnSync('plantuml', ['-tsvg', '-pipe', '-charset', 'UTF-8'], {
      input: texts.join(''),
      encoding: 'utf8',
      maxBuffer: 2 ** 28,
    });
    const pictures = stdout.split('</svg>');
    for (const [i, chart] of charts.entries()) {
      const shown = textOf(pictures[i]!);
      // The picture of an error quotes the input.
      expect.soft(shown, texts[i]).not.toMatch(/@startuml|An error has occ/u);
      expect.soft(missingTexts(chart, shown), texts[i]).toEqual([]);
    }
  });

  it('is drawn by toSvg', async () => {
    for (const chart of charts)
      expect.soft(missingTexts(chart, textOf(await toSvg(chart)))).toEqual([]);
  });
});
