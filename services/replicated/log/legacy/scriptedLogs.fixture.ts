/**
 * Short logs for the rules that `randomLog.fixture.ts` does not reach. Each is applied with the
 * library that it is given, so that an earlier release can give the expected results.
 */
import type { instance } from '../../step/messages/instanceLogic.js';
import type { Library } from './randomLog.fixture.js';

export interface ScriptLibrary extends Library {
  readonly instance: typeof instance;
}

/** Applies entries, and collects their results and the snapshot after each. */
class ScriptedLog {
  readonly lines: string[] = [];
  readonly #machine: any;
  #index = 0;
  #atMs = 0;

  constructor(library: ScriptLibrary, level: number, configs: object, options?: object) {
    const machines = Object.entries(configs).map(([name, config]) => [
      name,
      library.createMachine({ context: { notes: [] }, ...config }),
    ]);
    // Each server records histories by its own options.
    const allOptions = { traps: false, history: false, ...options };
    this.#machine = library.replicate(Object.fromEntries(machines), allOptions as never)('s1');
    this.apply({ duty: 'upgrade', release: (level - 1) * 1e15 });
    this.apply({ duty: 'upgrade', release: 1 });
  }

  apply(command: object): void {
    const entry = { index: ++this.#index, term: 1, at: ++this.#atMs };
    this.#record(() => this.#machine.apply(command, entry));
  }

  send(machine: string, key: string, event: object): void {
    this.apply({ duty: 'send', machine, key, events: [event] });
  }

  repair(operation: string, machine: string, key: string): void {
    this.apply({ duty: 'repair', operation, machine, key });
  }

  tickAfter(ms: number): void {
    this.#record(() => this.#machine.tick((this.#atMs += ms), ++this.#index));
  }

  #record(call: () => unknown): void {
    try {
      this.lines.push(JSON.stringify(call() ?? null));
    } catch (error) {
      this.lines.push((error as Error).message);
    }
    const chunks = [...this.#machine.snapshot()].map((it) => new TextDecoder().decode(it));
    // A real log takes its charts from a seal, with the fields that its leader has written.
    this.lines.push(chunks.join('').replaceAll(/,"handlers":\{.*?\}/gu, ''));
  }
}

function noteOf({ assign }: ScriptLibrary): object {
  const notes = ({ context, event }: any) => [...context.notes, event.text ?? event.type];
  return { actions: assign({ notes }) };
}

/** Returns a transition that sends the event on to `receiver/r` as a note. */
function tellOf({ sendToInstance }: ScriptLibrary, options?: object): object {
  const noteFor = ({ event }: any) => ({ ...event, type: 'note' });
  return { actions: (sendToInstance as any)('receiver', 'r', noteFor, options) };
}

/** An activity reports an event, a duplicate of it, and progress. */
function reports(library: ScriptLibrary, level: number): string[] {
  const invoke = { src: library.activity(async () => {}) };
  const log = new ScriptedLog(library, level, { m: { invoke, on: { note: noteOf(library) } } });
  log.send('m', 'k', { type: 'note' });
  log.apply({ duty: 'claim', numbers: [1] });
  const report = (after: number, item: object) =>
    log.apply({ duty: 'report', number: 1, token: 4, after, reports: [item] });
  const event = { type: 'note', text: 'reported' };
  report(0, { kind: 'event', value: event });
  report(0, { kind: 'event', value: event });
  report(1, { kind: 'progress', event, checkpoint: { page: 1 } });
  return log.lines;
}

/** The step of a timer needs feature level 7, so the timer is held, also when long overdue. */
function heldTimer(library: ScriptLibrary, level: number): string[] {
  const after = { 10: tellOf(library, { create: false }) };
  const log = new ScriptedLog(library, level, { sender: { after }, receiver: {} });
  log.send('sender', 's', { type: 'other' });
  for (const ms of [10, 60_000, 60_000]) log.tickAfter(ms);
  return log.lines;
}

/** An event and messages find no instance of a machine that only `start` may create. */
function missingReceiver(library: ScriptLibrary, level: number): string[] {
  const sender = { on: { tell: tellOf(library) } };
  const receiver = { on: { note: noteOf(library) } };
  const options = { create: { receiver: false } };
  const log = new ScriptedLog(library, level, { sender, receiver }, options);
  log.apply({ duty: 'send', machine: 'receiver', key: 'r', events: [{ type: 'note' }], id: 'i' });
  log.send('sender', 's', { type: 'tell', text: 'early' });
  log.apply({ duty: 'send', machine: 'receiver', key: 'r', events: [], start: {} });
  log.apply({ duty: 'flush' });
  log.apply({ duty: 'send', machine: 'receiver', key: 'r', events: [{ type: 'note' }], id: 'i' });
  return log.lines;
}

/** A paused instance fills its inbox, refuses the messages of three senders, and is resumed. */
function fullInbox(library: ScriptLibrary, level: number): string[] {
  const sender = { on: { tell: tellOf(library) } };
  const receiver = { on: { note: noteOf(library) } };
  const log = new ScriptedLog(library, level, { sender, receiver });
  log.send('receiver', 'r', { type: 'note' });
  log.repair('pause', 'receiver', 'r');
  const padding = 'x'.repeat(220_000);
  for (let text = 0; text < 5; text++) log.send('sender', 'a', { type: 'tell', text, padding });
  for (const key of ['b', 'c', 'd']) log.send('sender', key, { type: 'tell', text: key });
  for (let n = 0; n < 3; n++) log.apply({ duty: 'flush' });
  for (let n = 0; n < 2; n++) log.repair('resume', 'receiver', 'r');
  log.apply({ duty: 'flush' });
  return log.lines;
}

/** One child instance finishes, one handles its cancellation, and one does not. */
function endedLinks(library: ScriptLibrary, level: number): string[] {
  const note = noteOf(library);
  const childWith = (on: object) => ({
    initial: 'open',
    states: { open: { on: { ...on, finish: 'done' } }, done: { type: 'final' } },
  });
  const invoke = ['finishing', 'careful', 'careless'].map((machine) => ({
    id: machine,
    src: (library.instance as any)(machine, () => 'c'),
    onDone: note,
  }));
  const log = new ScriptedLog(library, level, {
    parent: { initial: 'a', states: { a: { invoke, on: { leave: 'b' } }, b: {} } },
    finishing: childWith({}),
    careful: childWith({ '@cancelled': note }),
    careless: childWith({}),
  });
  log.send('parent', 'p', { type: 'other' });
  log.send('finishing', 'c', { type: 'finish' });
  log.send('parent', 'p', { type: 'leave' });
  for (const machine of ['careful', 'careless']) log.send(machine, 'c', { type: 'finish' });
  return log.lines;
}

export const scriptedLogs = { reports, heldTimer, missingReceiver, fullInbox, endedLinks };
