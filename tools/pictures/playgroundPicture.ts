/** Writes the manual's screenshot of the playground: the lesson on Figure 8 of the Raft paper. */
import { fileURLToPath } from 'node:url';
import { playgroundPage } from '../bundling/playgroundPage.js';
import { writeScreenshot } from './screenshot.js';

const project = new URL('../../..', import.meta.url);

await writeScreenshot('playground.png', { width: 1_440, height: 900 }, async (page) => {
  await page.setContent(await playgroundPage(fileURLToPath(project)));
  await page.getByLabel('Lessons').selectOption('figure-8');
  for (const name of ['Next', 'Next', 'Next', 'Not yet']) {
    await page.getByRole('button', { name }).click();
  }
});
