/** Writes the README's screenshot of the playground: the lesson on Figure 8 of the Raft paper. */
import { writeFileSync } from 'node:fs';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { chromium } from 'playwright-core';
import { playgroundPage } from '../bundling/playgroundPage.js';
import { indexedPng } from './indexedPng.js';

const project = new URL('../../..', import.meta.url);
const viewport = { width: 1_440, height: 900 };

const executablePath = process.env['CHROMIUM'] ?? '/usr/bin/chromium';
const browser = await chromium.launch({ executablePath, args: ['--disable-lcd-text'] });
try {
  const page = await browser.newPage({ viewport, reducedMotion: 'reduce' });
  await page.setContent(await playgroundPage(fileURLToPath(project)));
  await page.getByLabel('Lessons').selectOption('figure-8');
  for (const name of ['Next', 'Next', 'Next', 'Not yet']) {
    await page.getByRole('button', { name }).click();
  }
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
  writeFileSync(new URL('docs/pictures/playground.png', project), png);
} finally {
  await browser.close();
}
