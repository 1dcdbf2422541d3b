/** Replicated actors with `@xstate/react`, under StrictMode, in a real browser. */
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { buildPage, isWithoutBrowser, type OpenPage, openPage } from './reactPage.fixture.js';

const script = fileURLToPath(new URL('reactHooks.jsx', import.meta.url));

/** What the page offers. */
interface Scenarios {
  runScenario(name: string, where: string): Promise<{ mountedFollowers: number } | undefined>;
}

describe.skipIf(isWithoutBrowser)('in React', () => {
  let opened: OpenPage;
  beforeAll(async () => {
    opened = await openPage(await buildPage(script));
  });
  afterAll(() => opened?.close());

  const run = (name: string, where: string) =>
    opened.page.evaluate(
      ([scenario, place]) => (globalThis as unknown as Scenarios).runScenario(scenario, place),
      [name, where] as const,
    );

  it('is tried in StrictMode, which mounts twice', async () => {
    await run('strictMode', 'here');
  });

  describe.each(['here', 'elsewhere'])('an actor whose servers are %s', (where) => {
    /** On each server of the page; from elsewhere, by one request that waits. */
    const perActor = where === 'here' ? 3 : 1;

    it('shows and sends with useActor, and lets go of its instance', async () => {
      expect(await run('useActor', where)).toEqual({ mountedFollowers: perActor });
    });

    it('shows and sends with useActorRef and useSelector', async () => {
      expect(await run('useActorRef', where)).toEqual({ mountedFollowers: perActor });
    });

    it('is mounted again and again, and is up to date each time', async () => {
      await run('mountedAgain', where);
    });

    it('may be one of many of the same logic', async () => {
      expect(await run('manyActorsOfOneLogic', where)).toEqual({ mountedFollowers: 50 * perActor });
    });

    it('is followed once for many components with useSelector', async () => {
      expect(await run('manySelectorsOfOneActor', where)).toEqual({ mountedFollowers: perActor });
    });

    it('outlives renders that make its logic anew', async () => {
      await run('logicMadeAtEachRender', where);
    });

    it('makes room for that of another key, where the component has the key as well', async () => {
      expect(await run('otherKey', where)).toEqual({ mountedFollowers: perActor });
    });

    it('shows how its machine ended, also to components that come late', async () => {
      await run('final', where);
    });
  });

  it('leaves React with nothing to complain of', () => {
    expect(opened.faults).toEqual([]);
  });
});
