/** Derives the modules that the soak deploys from the previous release's billing example. */
import { copyOf } from './journal.js';

export interface Revision {
  /** A higher version migrates all instances. */
  readonly version: number;
  /** An edited chart has a further state, and needs no migration. */
  readonly isEdited: boolean;
}

export const nameOf = ({ version, isEdited }: Revision): string =>
  `machines${version}${isEdited ? 'edited' : ''}.ts`;

/**
 * Adds the machine `journal`, whose text shows the order and number of its calls, and whose `code`
 * names the module that ran its last step. Each version keeps the text in another field, so a
 * missed or repeated migration loses it.
 */
export function billingModule(example: string, revision: Revision, bankUrl: string): string {
  const { version, isEdited } = revision;
  const field = `text${version}`;
  const journal = `const append = assign(({ context, event }) => {
  let sum = 0;
  if (event.type === 'costly') for (let i = 0; i < 300_000; i++) sum += Math.sin(i);
  return { ${field}: context.${field} + event.tag, code: '${nameOf(revision)}', sum };
});
const copy = sendToInstance(
  'journal',
  ({ event }) => event.key + '${copyOf('')}',
  ({ event }) => ({ type: 'plain', tag: event.tag }),
);
const journal = setup({}).createMachine({
  context: { ${field}: '' },
  initial: 'open',
  states: ${isEdited ? "{ open: { on: { close: 'closed' } }, closed: {} }" : '{ open: {} }'},
  on: { copied: { actions: [append, copy] }, '*': { actions: append } },
});`;
  const migration = `version: ${version}, idKeptMs: 600_000, migrate: (old) =>
  old.value === 'open'
    ? { ...old, context: { ${field}: old.context.text${version - 1} ?? '' } }
    : old,`;
  const edits = {
    'process.env.BANK_URL!': `'${bankUrl}'`,
    'const charts = {': `${journal}\nconst charts = { journal,`,
    'replicate(charts, {': `replicate(charts, { ${version === 1 ? '' : migration}`,
  };
  return Object.entries(edits).reduce((text, [from, to]) => {
    if (!text.includes(from)) throw new Error(`the billing example lacks "${from}"`);
    return text.replace(from, to);
  }, example);
}

/** Returns the text in the context of a journal of any version. */
export function journalText(context: Readonly<Record<string, string>> = {}): string {
  return Object.entries(context).find(([name]) => name.startsWith('text'))?.[1] ?? '';
}
