/**
 * Throws when it is imported beside an XState that lacks the API of version 5. The build makes each
 * file of the package import this one before it uses XState: see
 * `tools/bundling/packageModules.ts`.
 */
import * as xstate from 'xstate';
import { installedVersion, UnsupportedXstate } from '../../../actors/xstateVersion.js';

const needed: readonly unknown[] = [xstate.assign, xstate.fromPromise, xstate.transition];

if (needed.includes(undefined)) {
  const command = 'npx -p PATH_TO_RAFTCHART.tgz -p xstate@5 -p elkjs raftchart';
  const remedy = `to draw or lint charts of XState 4, uninstall raftchart and run \`${command}\``;
  const alternative = installedVersion().startsWith('4.') ? `, or, ${remedy}` : '';
  throw new UnsupportedXstate(`; install xstate@5${alternative}`);
}
