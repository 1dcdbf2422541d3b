#!/usr/bin/env node
/**
 * Launcher of the `raftchart` command. In a source checkout it first rebuilds `dist`, so that stale
 * code never runs. In an installed package it runs the shipped code.
 */
import { existsSync } from 'node:fs';

/** Some package managers install a repository with its sources but without a compiler. */
const isInstalled = import.meta.url.includes('/node_modules/');

async function run() {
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
