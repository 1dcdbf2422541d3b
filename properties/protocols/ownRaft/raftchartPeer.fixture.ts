/** raftchart's own server behind the adapter for a user's Raft. It uses nothing but its host. */
import { NEVER, Subject } from 'rxjs';
import type { BytesStateMachine } from '../../../actors/applying/bytesStateMachine.js';
import { jsonCodec } from '../../../actors/applying/stateMachine.js';
import { bootstrapStore } from '../../../actors/bootstrap.js';
import { ServerActor } from '../../../actors/serverActor.js';
import type { LogStore, StoreListener } from '../../../actors/store/logStore.js';
import { memoryStore } from '../../../actors/store/memoryStore.js';
import { systemClock } from '../../../actors/time/clock.js';
import type { Transport } from '../../../actors/transport/transport.js';
import { ByteReader, ByteWriter, concatChunks } from '../../../actors/wire/bytes.js';
import { decodeMessage, encodeMessage } from '../../../actors/wire/wire.js';
import { type Entry, proposal } from '../../../machines/state/entry.js';
import type { Message } from '../../../machines/state/messages.js';
import type { ApplyMessage, PeerEntry, Persister, RaftHost, RaftPeer } from './raftPeer.js';

const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');
const bytesOf = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'base64'));
const idOf = (peer: number): string => `s${peer}`;
const check = (error: Error | undefined): void => {
  if (error !== undefined) throw error;
};

const views = new WeakMap<Entry, PeerEntry>();

function viewOf(entry: Entry): PeerEntry {
  const { index, term, kind, bytes } = entry;
  if (!views.has(entry))
    views.set(entry, {
      index,
      term,
      command: kind === 'command' ? jsonCodec.decode(bytes) : undefined,
    });
  return views.get(entry)!;
}

export function raftchartPeer({ me, peers, persister, send, apply }: RaftHost): RaftPeer {
  // The replicated state is the service's last snapshot and the entries after it.
  let state: ApplyMessage[] = [];
  let lastApplied = 0;
  const deliver = (message: ApplyMessage): void => {
    if (message.index > lastApplied) apply(message);
    lastApplied = Math.max(lastApplied, message.index);
  };
  const stateMachine: BytesStateMachine = {
    apply: () => new Uint8Array(),
    snapshot: () => [jsonCodec.encode(state)],
    restore(chunks) {
      state = jsonCodec.decode(concatChunks([...chunks])) as ApplyMessage[];
      state.forEach(deliver);
    },
  };
  const messages$ = new Subject<Message>();
  const transport: Transport = {
    messages$,
    notices$: NEVER,
    forwarded$: NEVER,
    clients$: NEVER,
    open: (_options, done) => done(undefined),
    close: (done) => done(),
    forward: () => {
      throw new Error('the labs forward no requests');
    },
    send(to, _group, message) {
      const writer = new ByteWriter();
      encodeMessage(writer, message);
      send(Number(to.slice(1)), { type: message.type, bytes: textOf(writer.finish()) });
    },
  };
  const random = { integer: (below: number) => Math.floor(Math.random() * below) };
  const cluster = {
    clusterId: 'lab',
    servers: Object.fromEntries(peers.map((peer) => [idOf(peer), idOf(peer)])),
  };
  const store = persistedStore(persister);
  if (persister.readRaftState() === undefined)
    bootstrapStore(store, { ...cluster, serverId: idOf(me) }, random, check);
  const clock = { ...systemClock(), crowd: undefined };
  const settings = { trailingEntriesMax: 0 };
  const actor = new ServerActor({
    ...cluster,
    id: idOf(me),
    stateMachine,
    transport,
    store,
    clock,
    random,
    settings,
  });
  actor.applied$.subscribe(({ entry }) => {
    state.push(viewOf(entry));
    deliver(viewOf(entry));
  });
  actor.start(check);
  return {
    getState: () => ({ term: actor.term, isLeader: actor.isLeader }),
    receive: ({ bytes }, from) =>
      messages$.next(decodeMessage(new ByteReader(bytesOf(bytes)), idOf(from))),
    start(command) {
      const position = actor.propose(proposal('command', jsonCodec.encode(command)), () => {});
      return 'refusal' in position ? { isLeader: false } : { ...position, isLeader: true };
    },
    snapshot(index, snapshot) {
      if (index < state[0]!.index) return;
      state = [{ index, snapshot }, ...state.filter((message) => message.index > index)];
      actor.takeSnapshot();
    },
    getLog() {
      const log = actor.snapshot?.context.log;
      return log?.slice(log.firstIndex, log.length).map(viewOf) ?? [];
    },
  };
}

/** Returns a memory store that starts from the persister, and saves each change to it. */
function persistedStore(persister: Persister): LogStore {
  const memory = memoryStore({ defer: (run) => run() });
  const saved = persister.readRaftState();
  let snapshot = persister.readSnapshot();
  if (snapshot !== undefined)
    memory.createSnapshot(snapshot.base, (_, writer) =>
      writer.write(bytesOf(snapshot.text), () => writer.commit(check)),
    );
  if (saved !== undefined) {
    const entries = (saved.rows as any[]).map(([term, stampMs, kind, text], n) => ({
      ...proposal(kind, bytesOf(text)),
      index: saved.base.index + 1 + n,
      term,
      stampMs,
    }));
    memory.found(saved.identity, 0, [], check);
    memory.append({ ...saved, number: 0, isVote: true, entries });
  }
  const save = () =>
    memory.open((_, { identity, currentTerm, votedFor, base, entries }) => {
      const rows = entries.map(({ term, stampMs, kind, bytes }) => [
        term,
        stampMs,
        kind,
        textOf(bytes),
      ]);
      persister.save({ identity, currentTerm, votedFor, base, rows }, snapshot);
    });
  let listener: StoreListener;
  return {
    open: (done) => memory.open(done),
    found: (identity, term, entries, done) => memory.found(identity, term, entries, done),
    listen: (next) => void (listener = next),
    // A write takes time, so a crash can lose it.
    append: (write) =>
      void setTimeout(() => {
        memory.append(write);
        save();
        listener.persisted(write.number);
      }, 1),
    compact: (index) =>
      void setTimeout(() => {
        memory.compact(index);
        save();
      }, 1),
    createSnapshot: (base, done) =>
      memory.createSnapshot(base, (error, writer) => {
        const chunks: Uint8Array[] = [];
        done(error, {
          abandon: () => writer.abandon(),
          write(bytes, onWritten) {
            chunks.push(bytes.slice());
            writer.write(bytes, onWritten);
          },
          commit: (onCommitted) =>
            void setTimeout(() => {
              writer.commit((failure) => {
                if (failure === undefined && !(snapshot?.base.index > base.index))
                  snapshot = { base, text: textOf(concatChunks(chunks)) };
                persister.save(persister.readRaftState(), snapshot);
                onCommitted(failure);
              });
            }, 1),
        });
      }),
    openSnapshot: (base, done) => memory.openSnapshot(base, done),
    remember: () => {},
    findRoom: () => listener.room(true),
    close: (done) => done(),
  };
}
