import { describe, expect, it } from 'vitest';
import { slow } from '../../testSupport/sampling.js';
import { brokenFilm, eventfulFilm } from '../testSupport/pageFilms.fixture.js';
import { toSvg } from './toSvg.js';

describe('the diagram of a run', () => {
  const svg = toSvg(brokenFilm());

  it('names the violated invariant, and shows servers, faults and clients', () => {
    expect(svg).toContain('>Leader Completeness is violated</text>');
    for (const label of ['s1', 's2', 's3', 'restoreCopy s2', 'isolate s3', 'client 0', 'term 3']) {
      expect(svg).toContain(`>${label}</text>`);
    }
  });

  it('is small, and references no external resources', () => {
    expect(svg.length).toBeLessThan(30_000);
    expect(svg.replace('http://www.w3.org/2000/svg', '')).not.toMatch(/https?:|url\(|href/u);
  });

  it('has no invalid numbers or unexpected elements', () => {
    expect(svg).not.toMatch(/NaN|Infinity|undefined/u);
    for (const [, tag] of svg.matchAll(/<(\w+)/gu)) {
      expect(['svg', 'title', 'style', 'rect', 'text', 'path', 'circle']).toContain(tag);
    }
  });

  it('handles a run without events', () => {
    expect(toSvg(eventfulFilm(0))).not.toMatch(/NaN|Infinity|undefined/u);
  });

  it('shows a part of a long run', slow, () => {
    const part = toSvg(eventfulFilm(5_000), { from: 2_000, to: 2_900 });
    expect(part).toContain('>2400 ms</text>');
    expect(part).not.toContain('>4000 ms</text>');
    expect(part).not.toContain('are omitted');
  });

  it('omits messages with entries if there are too many, and says how many', slow, () => {
    const fullRange = toSvg(eventfulFilm(5_000));
    const drawn = [...fullRange.matchAll(/class="arrow (\w+)" d="M([\d.]+) \d/gu)];
    expect(drawn.length).toBeLessThanOrEqual(400);
    expect(drawn.map(([, kind]) => kind)).not.toContain('entries');
    const xs = drawn.map(([, , x]) => Number(x));
    expect(Math.min(...xs)).toBeLessThan(200); // not only the last ones
    expect(fullRange).toMatch(/>\d+ messages are omitted for lack of space/u);
  });

  it('lists in its legend only the kinds of messages that it draws', () => {
    const legendEntries = (picture: string) =>
      ['follower', 'log', 'election', 'entries', 'lost', 'snapshot'].filter((name) =>
        picture.includes(`>${name}</text>`),
      );
    expect(legendEntries(svg)).toEqual(['follower', 'log', 'election', 'entries', 'lost']);
    expect(legendEntries(toSvg(eventfulFilm(0)))).toEqual(['follower', 'log']);
  });

  it('wraps a long invariant statement', () => {
    const film = brokenFilm();
    const [first] = film.run.violations;
    const sentence = Array.from({ length: 40 }, (_, n) => `word${n}`).join(' ');
    const run = { ...film.run, violations: [{ ...first!, sentence }] };
    const lines = [...toSvg({ ...film, run }).matchAll(/class="sentence"[^>]*>([^<]*)</gu)];
    expect(lines).toHaveLength(3);
    expect(lines.map(([, line]) => line).join(' ')).toBe(sentence);
  });
});
