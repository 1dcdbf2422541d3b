/** Replicated actors with `@xstate/react`, under StrictMode, in a real browser. */
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { needs } from '../../testSupport/programs.js';
import { chromiumProgram } from '../../ui/testSupport/browser.fixture.js';
import { buildPage, type OpenPage, openPage } from './testSupport/reactPage.fixture.js';

const script = fileURLToPath(new URL('testSupport/reactHooks.jsx', import.meta.url));

/** The globals that the page exposes. */
interface Scenarios {
  runScenario(name: string, location: string): Promise<{ mountedFollowers: number } | undefined>;
}

describe('in React', needs(chromiumProgram), () => {
  let opened: OpenPage;
  beforeAll(async () => {
    opened = await openPage(await buildPage(script));
  });
  afterAll(() => opened?.close());

  const run = (name: string, location: string) =>
    opened.page.evaluate(
      ([scenario, location]) =>
        (globalThis as unknown as Scenarios).runScenario(scenario, location),
      [name, location] as const,
    );

  it('runs under StrictMode, which mounts twice', async () => {
    await run('strictMode', 'here');
  });

  describe.each(['here', 'elsewhere'])('an actor whose servers are %s', (location) => {
    /** Local actors subscribe on each of the three servers; remote ones use one long poll. */
    const perActor = location === 'here' ? 3 : 1;

    it('renders and sends with useActor, and unsubscribes on unmount', async () => {
      expect(await run('useActor', location)).toEqual({ mountedFollowers: perActor });
    });

    it('renders and sends with useActorRef and useSelector', async () => {
      expect(await run('useActorRef', location)).toEqual({ mountedFollowers: perActor });
    });

    it('is up to date each time it is remounted', async () => {
      await run('mountedAgain', location);
    });

    it('can share its logic with many other actors', async () => {
      expect(await run('manyActorsOfOneLogic', location)).toEqual({
        mountedFollowers: 50 * perActor,
      });
    });

    it('subscribes once for many components with useSelector', async () => {
      expect(await run('manySelectorsOfOneActor', location)).toEqual({
        mountedFollowers: perActor,
      });
    });

    it('survives renders that recreate its logic', async () => {
      await run('logicMadeAtEachRender', location);
    });

    it('is replaced when the key of the component and the instance changes', async () => {
      expect(await run('otherKey', location)).toEqual({ mountedFollowers: perActor });
    });

    it('shows its final state, also in components that mount later', async () => {
      await run('final', location);
    });
  });

  it('causes no React warnings', () => {
    expect(opened.problems).toEqual([]);
  });
});
