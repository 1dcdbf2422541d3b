/** Writes screenshots of pages into `docs/pictures`. */
import { writeFileSync } from 'node:fs';
import process from 'node:process';
import { chromium, type Page, type ViewportSize } from 'playwright-core';
import { indexedPng } from './indexedPng.js';

/** Opens an empty page, lets `prepare` fill it, and saves what it shows under the file name. */
export async function writeScreenshot(
  name: string,
  viewport: ViewportSize,
  prepare: (page: Page) => Promise<void>,
): Promise<void> {
  const executablePath = process.env['CHROMIUM'] ?? '/usr/bin/chromium';
  const browser = await chromium.launch({ executablePath, args: ['--disable-lcd-text'] });
  try {
    const page = await browser.newPage({ viewport, reducedMotion: 'reduce', bypassCSP: true });
    await prepare(page);
    const screenshot = (await page.screenshot()).toString('base64');
    // The browser decodes the screenshot, and returns its RGBA bytes as a binary string.
    const pixels = await page.evaluate<string>(`(async () => {
      const image = Object.assign(new Image(), { src: 'data:image/png;base64,${screenshot}' });
      await image.decode();
      const context = new OffscreenCanvas(image.width, image.height).getContext('2d');
      context.drawImage(image, 0, 0);
      const { data } = context.getImageData(0, 0, image.width, image.height);
      return Array.from(data, (byte) => String.fromCharCode(byte)).join('');
    })()`);
    const png = indexedPng(Buffer.from(pixels, 'latin1'), viewport.width);
    writeFileSync(new URL(`../../../docs/pictures/${name}`, import.meta.url), png);
  } finally {
    await browser.close();
  }
}
