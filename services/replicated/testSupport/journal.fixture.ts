/** A machine for the tests of the handler. Every value that contains "secret" is confidential. */
import { assign, createMachine, emit, setup } from 'xstate';
import { replicate } from '../replicate.js';
import { activity } from '../step/activity.js';
import type { WebHandlerOptions } from '../web/webHandler.js';

export const journal = setup({
  types: {
    input: {} as { owner?: string },
    context: {} as { owner: string; lines: string[]; pin: string; child?: unknown },
    events: {} as
      | { type: 'write'; line: string }
      | { type: 'throw' | 'spawn' | 'close' | 'break' | 'unknown' },
    emitted: {} as { type: 'written'; line: string } | { type: 'audit'; pin: string },
  },
  actors: {
    vault: createMachine({ context: { pin: 'secret of a child' } }),
    // With `retry`, the error fails the instance at once, also after an interruption.
    failing: activity(() => Promise.reject(new Error('secret of an activity')), {
      retry: { attempts: 1 },
    }),
  },
}).createMachine({
  context: ({ input }) => ({ owner: input.owner ?? '', lines: [], pin: 'secret pin' }),
  initial: 'open',
  states: {
    open: {
      tags: 'writable',
      after: { 86_400_000: 'closed' },
      on: {
        write: {
          actions: [
            assign({ lines: ({ context, event }) => [...context.lines, event.line] }),
            emit(({ event }) => ({ type: 'written', line: event.line })),
            emit({ type: 'audit', pin: 'secret of an event' }),
          ],
        },
        throw: {
          actions: assign(() => {
            throw new Error('secret of an error');
          }),
        },
        spawn: { actions: assign({ child: ({ spawn }) => spawn('vault', { id: 'vault' }) }) },
        break: 'breaking',
        close: 'closed',
      },
    },
    breaking: { invoke: { src: 'failing' } },
    closed: { type: 'final' },
  },
  output: () => 'secret output',
});

export const machines = replicate({ journal }, { create: { journal: true } });

export type JournalOptions<User = any> = WebHandlerOptions<{ journal: typeof journal }, User>;

/** Rules under which every client may do everything, and sees the lines. */
export const openRules = {
  authorize: () => true,
  view: ({ snapshot }) => ({ context: { lines: snapshot.context.lines } }),
  emitted: ({ event }) => (event.type === 'written' ? event : undefined),
} satisfies JournalOptions;

export const write = (line: string) => ({ type: 'write', line }) as const;
