#!/usr/bin/env node
/**
 * Launcher of the `raftchart` command. In a source checkout it first rebuilds `dist`, so that stale
 * code never runs. In an installed package it runs the shipped code.
 */
import { existsSync, readFileSync } from 'node:fs';

/** Some package managers install a repository with its sources but without a compiler. */
const isInstalled = import.meta.url.includes('/node_modules/');

async function run() {
  // Scripts and package managers ask for the version often, and it needs neither build nor parser.
  if (process.argv.length === 3 && process.argv[2] === '--version') {
    const text = readFileSync(new URL('../package.json', import.meta.url), 'utf8');
    process.stdout.on('error', (error) => {
      if (error.code !== 'EPIPE') process.exitCode = 1;
    });
    console.log(JSON.parse(text).version);
    return;
  }
  if (!isInstalled && existsSync(new URL('../tsconfig.build.json', import.meta.url))) {
    const { buildCheckout } = await import('../tools/buildCheckout.js');
    if (!buildCheckout()) {
      process.exitCode = 1;
      return;
    }
  }
  await import('../dist/cli/main.js');
}

void run();
