import process from 'node:process';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createWebClient } from '../../services/replicated/web/webClient.js';
import { eventually } from '../../testSupport/eventually.js';
import { freePorts } from '../freePorts.js';
import type { CommandRun } from '../testSupport/commandRun.fixture.js';
import { outputOf } from '../testSupport/processes.fixture.js';
import { projectWith, save } from '../testSupport/project.fixture.js';

const price = (cents: number) => ({ 'shared/price.js': `export const price = ${cents};` });

const cart = (filled: string) => `
  import { replicate } from 'raftchart';
  import { assign, createMachine } from 'xstate';
  import { price } from './shared/price.js';
  const add = { target: '.${filled}', actions: assign({ sum: (it) => it.context.sum + price }) };
  const states = { empty: {}, ${filled}: {} };
  const cart = createMachine({ context: { sum: 0 }, initial: 'empty', states, on: { add } });
  export const machines = replicate({ cart });
`;

const app = (port: number) => `
  import { devServer } from 'raftchart/node';
  import { machines } from './machines.js';
  import { price } from './shared/price.js';
  await devServer(machines, { port: ${port} });
  console.log('serving at price', price);
`;

/** Returns a function that adds an item to a cart, and resolves with the cart's sum. */
function shopperAt(port: number): () => Promise<number> {
  const client = createWebClient(`http://127.0.0.1:${port}/web`);
  onTestFinished(() => client.close());
  const logic = client.actor('cart', 'ann');
  return async () => (await logic.execute({ type: 'add' })).snapshot.context.sum;
}

const complains = (run: CommandRun, text: string) =>
  eventually(() => expect(run.output()).toContain(text));

describe('the development loop', () => {
  it('of raftchart dev reloads on save, and offers a reset', async () => {
    const workspace = projectWith({ 'machines.ts': cart('filled'), ...price(1) });
    const [port] = (await freePorts(1)) as [number];
    const run = workspace.run('dev', './machines.ts', `--port=${port}`);
    const add = shopperAt(port);
    await run.printed(/console: +http:.*#actors/u);
    expect(await add()).toBe(1);

    save(workspace, { 'shared/price.js': 'export const price = ;' });
    await complains(run, 'the previous machines stay');
    expect(await add()).toBe(2);
    save(workspace, price(10));
    await run.printed(/reloaded .* with 1 instance/u);
    expect(await add()).toBe(12);

    save(workspace, { 'machines.ts': cart('renamed') });
    await complains(run, 'cart "ann" in "filled"');
    await complains(run, 'type "reset"');
    run.child.stdin!.write('reset\n');
    await run.printed(/reloaded .* with 0 instances/u);
    expect(await add()).toBe(10);
    run.signalGroup('SIGINT');
    await outputOf(run);
  });

  it('of raftchart dev says when its server is killed', async () => {
    const machines = `${cart('filled')} console.log('process', process.pid + '.');`;
    const workspace = projectWith({ 'machines.js': machines, ...price(1) });
    const run = workspace.run('dev', './machines.js', `--port=${(await freePorts(1))[0]}`);
    await run.printed(/console: /u);
    process.kill(Number(/process (\d+)\./u.exec(run.output())![1]), 'SIGKILL');
    await complains(run, 'was killed by SIGKILL; save a file to start it again');
  });

  const viteConfig = (port: number) => `
    const load = (server) => server.ssrLoadModule('/app.js').catch(console.error);
    export default {
      server: { host: '127.0.0.1', port: ${port} },
      plugins: [{
        name: 'machines',
        configureServer: (server) => void server.httpServer.once('listening', () => load(server)),
        // Vite also reports the server's data files, and a load for one could overlap with an edit.
        handleHotUpdate: ({ server, file }) => void (file.endsWith('.js') && load(server)),
      }],
      ssr: { external: ['raftchart'] },
    };
  `;

  it.each([
    ['node --watch', `${process.execPath} --watch app.js`],
    ['Vite', `${process.execPath} node_modules/vite/bin/vite.js`],
  ])('of devServer keeps the instances under %s', async (_, command) => {
    const [port, vitePort] = (await freePorts(2)) as [number, number];
    const files = { 'machines.js': cart('filled'), 'app.js': app(port), ...price(1) };
    const workspace = projectWith({ ...files, 'vite.config.js': viteConfig(vitePort) });
    const run = workspace.runLine(`exec ${command}`, {});
    const add = shopperAt(port);
    await run.printed(/serving at price 1\n/u);
    expect(await add()).toBe(1);
    save(workspace, price(10));
    await run.printed(/serving at price 10\n/u);
    expect(await add()).toBe(11);
    save(workspace, { 'machines.js': cart('renamed') });
    await complains(run, 'cart "ann" in "filled"');
    save(workspace, { 'machines.js': cart('filled') });
    expect(await add()).toBe(21);
  });
});
