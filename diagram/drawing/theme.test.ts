import { describe, expect, it } from 'vitest';
import { type ChartPalette, darkPalette, lightPalette, styleOf } from './theme.js';

describe('a palette', () => {
  const palettes: readonly (readonly [string, ChartPalette])[] = [
    ['light', lightPalette],
    ['dark', darkPalette],
  ];

  it.each(palettes)('%s has a text contrast of at least 4.5 to 1', (_, palette) => {
    const { background, state, compound, final, overviewState } = palette;
    for (const text of Object.values(palette.tones)) {
      for (const fill of [background, state, compound, final, overviewState]) {
        expect(contrast(text, fill), `${text} on ${fill}`).toBeGreaterThanOrEqual(4.5);
      }
    }
  });

  it.each(palettes)('%s has a line contrast of at least 3 to 1', (_, palette) => {
    for (const line of [palette.border, palette.edge, palette.mainEdge]) {
      expect(contrast(line, palette.background), line).toBeGreaterThanOrEqual(3);
    }
  });
});

describe('a style sheet', () => {
  it('has both palettes in `auto`, the dark one behind a media query', () => {
    const [before, after] = styleOf('auto').split('@media (prefers-color-scheme:dark)');
    expect(before).toContain(lightPalette.background);
    expect(after).toContain(darkPalette.background);
  });

  it('has one palette in `light` and in `dark`', () => {
    expect(styleOf('light')).not.toContain(darkPalette.background);
    expect(styleOf('dark')).not.toContain(lightPalette.mainEdge);
  });

  it('loads nothing, and uses no CSS variables', () => {
    expect(styleOf('auto')).not.toMatch(/url|@import|@font-face|var\(/);
  });
});

/** The contrast ratio of two colours according to WCAG 2.1. */
function contrast(a: string, b: string): number {
  const [low, high] = [luminance(a), luminance(b)].sort((x, y) => x - y);
  return (high! + 0.05) / (low! + 0.05);
}

function luminance(colour: string): number {
  const [red, green, blue] = [1, 3, 5].map((offset) => {
    const channel = Number.parseInt(colour.slice(offset, offset + 2), 16) / 255;
    return channel <= 0.04045 ? channel / 12.92 : ((channel + 0.055) / 1.055) ** 2.4;
  });
  return 0.2126 * red! + 0.7152 * green! + 0.0722 * blue!;
}
