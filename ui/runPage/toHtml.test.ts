import { describe, expect, it } from 'vitest';
import { brokenFilm } from '../testSupport/pageFilms.fixture.js';
import type { PageRun } from './runViewModel.js';
import { toHtml } from './toHtml.js';

const broken = brokenFilm();
const page = toHtml(broken, { command: 'npx raftchart replay a&b.json' });

function embeddedRun(html: string): PageRun {
  const [, json] = /<script type="application\/json" id="run">(.*?)<\/script>/su.exec(html)!;
  return JSON.parse(json!);
}

describe('the page of a run', () => {
  it('starts with the violated invariant, its statement and the detail', () => {
    const [violation] = broken.run.violations;
    const parts = ['<h1', violation!.sentence, violation!.detail, 'replay a&amp;b.json', '<main'];
    const offsets = parts.map((part) => page.indexOf(part));
    expect(offsets).toEqual([...offsets].sort((a, b) => a - b));
    expect(offsets[0]).toBeGreaterThan(0);
    expect(page).toContain(`<h1 class="broken">${violation!.law} is violated</h1>`);
  });

  it('counts events as replay does, and one fault in the singular', () => {
    expect(page).toContain(`· ${broken.run.events.toLocaleString('en-US')} events (`);
    const firstFault = broken.trace.findIndex(({ type }) => type === 'fault');
    const trace = broken.trace.slice(0, firstFault + 1);
    expect(toHtml({ ...broken, trace })).toContain('· 1 fault ·');
  });

  it('references no external resources', () => {
    expect(page).not.toMatch(/(?:src|href)="(?!data:,)/u);
    expect(page).not.toMatch(/@import|url\((?!#)|https?:(?!\/\/www\.w3\.org\/)/u);
    expect(page).not.toMatch(/^(?:import|export) /mu);
  });

  it('embeds all events', () => {
    const run = embeddedRun(page);
    expect(run.events).toHaveLength(broken.trace.length);
    expect(run.violation).toEqual(broken.run.violations[0]);
  });

  it('escapes markup in the data of the run', () => {
    const hostile = '</script><img src=x onerror=alert(1)><!--';
    const violation = { law: hostile, sentence: hostile, detail: hostile, at: 1, server: hostile };
    const load = [{ at: 1, client: 0, command: hostile }];
    const html = toHtml(
      {
        ...broken,
        schedule: { ...broken.schedule, load },
        run: { ...broken.run, violations: [violation] },
      },
      { command: hostile },
    );
    expect(html).not.toContain('<img');
    expect(html).not.toContain('<!--');
    expect(html.match(/<\/script>/gu)).toHaveLength(2);
    expect(embeddedRun(html).violation).toEqual(violation);
  });
});
