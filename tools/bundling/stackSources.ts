/**
 * Copies a user's stack trace from standard input, and adds the source to each frame of the
 * package. This checkout must be a build of the release that printed the trace.
 */
import { text } from 'node:stream/consumers';
import { withSources } from '../../actors/nodeStackSources.js';

const dist = new URL('../../../dist/', import.meta.url).href;
const report = await text(process.stdin);
const stack = report.replaceAll(/[^\s(]*\/raftchart\/dist\//gu, () => dist);
process.stdout.write(withSources(stack, dist));
