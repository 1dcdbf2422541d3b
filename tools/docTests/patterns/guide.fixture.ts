/** The workflow patterns of the guides, exactly as a reader saves them, in one project. */
import { documentBlocks } from '../documentBlocks.fixture.js';

export const patternFiles = [
  'order.ts',
  'sale.ts',
  'show.ts',
  'copy.ts',
  'agent.ts',
  'job.ts',
  'batch.ts',
];

const blocks = documentBlocks().filter(({ page }) => page.startsWith('docs/2-guides/actors/'));
/** Several pages have a part of `services.ts`. */
const textOf = (name: string): string =>
  blocks.flatMap(({ file, text }) => (file === name ? [text] : [])).join('\n');

export const guideFiles: Readonly<Record<string, string>> = {
  ...Object.fromEntries([...patternFiles, 'services.ts'].map((name) => [name, textOf(name)])),
  'charts.ts': patternFiles.map((name) => `export * from './${name}';`).join('\n'),
  'machines.ts': `
    import { replicate } from 'raftchart';
    import { agent, batch, copy, job, order, payment, sale, shipment, show } from './charts.ts';
    export const charts = { order, shipment, sale, payment, show, job, batch, copy, agent };
    export const machines = replicate(charts);`,
};
