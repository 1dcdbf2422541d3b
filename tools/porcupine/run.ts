/** Builds the checker in the checkout that `PORCUPINE` names, and pipes our histories into it. */
import { execFileSync, execSync } from 'node:child_process';
import path from 'node:path';

const checkout = process.env.PORCUPINE;
if (checkout === undefined) throw new Error('set PORCUPINE to a checkout of Porcupine');
const checker = path.join('.build', process.platform === 'win32' ? 'porcupine.exe' : 'porcupine');
const build = ['build', '-o', path.resolve(checker), path.resolve('tools/porcupine/main.go')];
execFileSync('go', ['-C', checkout, ...build], { stdio: 'inherit' });
execSync(`node .build/tools/porcupine/exportHistories.js | ${checker}`, { stdio: 'inherit' });
