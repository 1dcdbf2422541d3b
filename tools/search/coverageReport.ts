/** Lists the branches that no search, or no search and no test, has reached. */
import { writeFileSync } from 'node:fs';
import type { Coverage } from './branchCoverage.js';
import { type Branch, branchesOf } from './branches.js';
import { findInBoth, measuredFolders, projectUrl, shippedFiles } from './measuredCode.js';

/** Writes the unreached branches to `reports/coverage/<name>.txt`, and prints the totals. */
export function reportUnreached(name: string, coverages: readonly Coverage[]): void {
  let text = '';
  for (const folder of measuredFolders) {
    let [reached, total] = [0, 0];
    for (const file of shippedFiles([folder])) {
      const branches = findInBoth(file, branchesOf).map(({ source }) => source);
      const unreached = branches.filter(
        (_, n) => !coverages.some(({ counts }) => counts[file]?.[n]),
      );
      total += branches.length;
      reached += branches.length - unreached.length;
      if (unreached.length > 0 && unreached.length === branches.length)
        text += `${file}: all ${branches.length} branches\n`;
      else
        for (const { line, excerpt } of outermost(unreached))
          text += `${file}:${line}: ${excerpt}\n`;
    }
    const percent = ((100 * reached) / total).toFixed(1);
    console.log(`${folder}: reached ${reached} of ${total} branches (${percent} %)`);
  }
  const path = `reports/coverage/${name}.txt`;
  writeFileSync(new URL(path, projectUrl), text);
  console.log(`${path} lists the others.`);
}

function outermost(branches: readonly Branch[]): Branch[] {
  const result: Branch[] = [];
  for (const branch of branches) if (branch.start >= (result.at(-1)?.end ?? 0)) result.push(branch);
  return result;
}
