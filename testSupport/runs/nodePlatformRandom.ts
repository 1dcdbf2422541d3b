/** Seeds the platform's random sources, so that a run whose steps read them can be replayed. */
import { patchesFor, UndoLog } from '../../services/replicated/sandbox/patches.js';
import { Dice } from './dice.js';

/** Returns the function that restores the real sources. */
export function seedPlatformRandom(seed: number): () => void {
  const dice = new Dice(seed);
  const getRandomValues = <View extends ArrayBufferView>(view: View): View => {
    const bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
    bytes.set(bytes.map(() => dice.between(0, 255)));
    return view;
  };
  const randomUUID = (): string =>
    'xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx'.replaceAll('x', () => dice.between(0, 15).toString(16));
  const undoLog = new UndoLog();
  undoLog.apply([
    ...patchesFor(Math, { random: () => dice.between(0, 2 ** 30 - 1) / 2 ** 30 }),
    ...patchesFor(crypto, { getRandomValues, randomUUID }),
  ]);
  return () => undoLog.rollBackTo(0);
}
