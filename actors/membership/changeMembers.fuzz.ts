/**
 * Asks a leader for random changes of its members, while followers are down, handshakes fail and
 * requests get lost. A change must succeed exactly if it is valid and both the old and the new
 * voters keep a reachable majority. The log and the transport must agree with the caller's outcome.
 */

import { checkSame } from '../../properties/evidence/searches/components/checks.js';
import { recordOf } from '../../properties/evidence/searches/components/draws.js';
import { ServerHarness } from '../../testSupport/charts/serverHarness.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import { type Dice } from '../../testSupport/runs/dice.js';
import { check } from '../../testSupport/runs/programChecks.js';
import { floorLevel } from '../capabilities.js';
import { type RequestPort } from '../client/sessionClient.js';
import { decodeChange, type MembersChange } from '../membersFormat.js';
import { RaftError } from '../raftError.js';
import { type Transport } from '../transport/transport.js';
import { requestMembersChange } from './changeMembers.js';
import { MembershipManager } from './members.js';

const ids = ['S1', 'S2', 'S3', 'S4', 'S5', 'S6'];
type Handshake = 'works' | 'fails' | 'late' | 'invalid';
type Fault =
  | 'refusedOnce'
  | 'refused'
  | 'lostReply'
  | 'lost'
  | 'lostWithLeader'
  | 'aborted'
  | 'stopped'
  | 'cancelled';

/** The faults that end even a valid change, and their errors. */
const errors: Partial<Record<Fault, string>> = {
  refused: 'RAFT_CHANGE_REFUSED',
  lost: 'RAFT_TIMEOUT',
  aborted: 'RAFT_ABORTED',
  stopped: 'RAFT_STOPPED',
};

export async function playMemberChanges(dice: Dice): Promise<void> {
  const run = new MembersRun(dice);
  for (let count = 0; count < 3; count++) await run.change();
}

class MembersRun {
  readonly #dice: Dice;
  readonly #clock = new ManualClock();
  readonly #leader: ServerHarness;
  readonly #manager: MembershipManager;
  readonly #log = {
    term: 1,
    committedTerm: 1,
    members: () => this.#manager.report(this.#leader.context),
  };
  readonly #retired = new Set<string>();
  #voters: Record<string, string>;
  #peers: object | undefined;
  #down: readonly string[] = [];
  #handshakes: Record<string, Handshake> = {};

  constructor(dice: Dice) {
    const voters = ids.slice(0, dice.between(2, 4));
    [this.#dice, this.#voters] = [dice, recordOf(voters, (id) => `${id}:1`)];
    this.#leader = new ServerHarness({ voters }).asServing();
    const meet: Transport['meet'] = (id, _, done) => {
      const kind = this.#handshakes[id]!;
      const error = { fails: new Error('refused'), invalid: new RangeError('no address') }[
        kind as string
      ];
      const peer = error ? undefined : { storeId: id, featureLevel: floorLevel };
      this.#clock.schedule(kind === 'late' ? 3_050 : 1, () => done(error, peer));
    };
    const reach: Transport['reach'] = ({ servers }) => void (this.#peers = servers);
    this.#manager = new MembershipManager({
      id: 'S1',
      cluster: 'main',
      servers: this.#voters,
      transport: { meet, reach } as unknown as Transport,
      clock: this.#clock,
      fingerprint: () => 'main',
      context: () => this.#leader.context,
      post: (event) => this.#leader.step(event),
      onMembersChanged() {},
      onCommitted() {},
    });
  }

  async change(): Promise<void> {
    const [dice, clock, voters] = [this.#dice, this.#clock, Object.keys(this.#voters)];
    const followers = voters.filter((id) => id !== 'S1');
    const draw = (usual: readonly string[]) =>
      dice.subset(
        0,
        Math.min(usual.length, dice.pick([1, 1, 2])),
        dice.oneIn(10) ? ids.slice(1) : usual,
      );
    const addressOf = (id: string) =>
      dice.oneIn(10) ? this.#voters.S1! : `${id}:${clock.monotonicMs() + 2}`;
    const [add, remove] = [
      recordOf(draw(ids.filter((id) => !voters.includes(id))), addressOf),
      draw(followers),
    ];
    const change = {
      add,
      remove,
      move: recordOf(
        draw(followers).filter((id) => !remove.includes(id)),
        addressOf,
      ),
    };
    const junk = dice.oneIn(8) && {
      [dice.pick(['add', 'remove', 'move', 'ifIndex', 'other'])]: dice.pick([
        null,
        -1,
        99,
        [''],
        { S9: '' },
      ]),
    };
    this.#down = dice.subset(0, followers.length >> 1, followers);
    this.#handshakes = recordOf(ids, (id) =>
      this.#down.includes(id) || dice.oneIn(6)
        ? dice.pick(['fails', 'late', 'invalid', 'fails'])
        : 'works',
    );
    for (let count = 0; count < 5; count++) this.#tick();
    const wanted = junk ? undefined : this.#resultOf(change);
    const isSlow = Object.keys(change.move).some((id) => this.#handshakes[id] === 'late');
    const fault =
      wanted && !isSlow && dice.oneIn(2)
        ? dice.pick<Fault>([
            'refusedOnce',
            'refused',
            'lostReply',
            'lost',
            'lostWithLeader',
            'aborted',
            'stopped',
            'cancelled',
          ])
        : undefined;
    const stuck =
      fault === 'cancelled' && Object.keys(change.move).length === 0 ? Object.keys(add) : [];
    this.#down = [...this.#down, ...stuck];
    const [controller, observers] = [new AbortController(), new Set<any>()];
    const events$ = {
      subscribe: (it: object) => observers.add(it) && { unsubscribe: () => observers.delete(it) },
    } as never;
    const options = {
      log: this.#log,
      events$,
      port: this.#port(fault),
      clock,
      timeoutMs: 500,
      id: 'S1',
    };
    const outcome = requestMembersChange(options, { ...change, ...junk }, controller).catch(
      ({ code }: RaftError) => code,
    );
    if (fault === 'aborted') controller.abort();
    if (fault === 'stopped')
      for (const it of observers) dice.pick([it.complete, it.next])({ type: 'removed' });
    for (let count = 0; observers.size + clock.timers > 0; count++) {
      check(count < 100, 'a change does not end:', change, fault);
      if (count === 8 && stuck.length > 0) {
        this.#manager.startChange({ move: { S1: 'S1:9' } }, (error) =>
          check(!!error, 'two changes overlap'),
        );
        this.#manager.startChange({ remove: stuck }, () => {});
      }
      this.#tick();
    }
    const error = errors[fault!] ?? (wanted && stuck.length === 0 ? undefined : errors.refused);
    checkSame(`the outcome of ${JSON.stringify([change, fault])}`, await outcome, error);
    if (error === undefined) this.#voters = wanted!;
    for (const id of error === undefined ? remove : stuck) this.#retired.add(id);
    const { members, retired, isCommitted } = this.#log.members();
    checkSame(
      'the members',
      Object.fromEntries(members.map((it) => [it.id, it.role === 'voter' && it.address])),
      this.#voters,
    );
    checkSame('the removed ids', isCommitted && retired.toSorted(), [...this.#retired].sort());
    if (error === undefined) checkSame('the peers of the transport', this.#peers, this.#voters);
  }

  /** Returns the voters after a change, or undefined if the leader must refuse it. */
  #resultOf({
    add = {},
    remove = [],
    move = {},
  }: MembersChange): Record<string, string> | undefined {
    const [before, after, contacted] = [
      this.#voters,
      { ...this.#voters, ...add, ...move },
      { ...add, ...move },
    ];
    for (const id of remove) delete after[id];
    const answers = (id: string) =>
      id in contacted ? this.#handshakes[id] === 'works' : !this.#down.includes(id);
    const isValid =
      Object.keys(contacted).length + remove.length > 0 &&
      remove.every((id) => id in before) &&
      Object.keys(move).every((id) => id in before && this.#handshakes[id] !== 'invalid') &&
      Object.keys(add).every((id) => !(id in before) && !this.#retired.has(id) && answers(id)) &&
      new Set(Object.values(after)).size === Object.keys(after).length &&
      [before, after].map(Object.keys).every((set) => 2 * set.filter(answers).length > set.length);
    return isValid ? after : undefined;
  }

  #port(fault: Fault | undefined): RequestPort {
    let count = 0;
    return {
      request: ({ bytes }, done) => {
        const [change, isFirst] = [decodeChange(bytes), count++ === 0];
        const fail = (type: 'notDone' | 'unknown') =>
          void this.#clock.schedule(1, () => done({ type, reason: '' }));
        if (typeof change === 'string') return done({ type: 'threw', message: change });
        if (fault === 'lostWithLeader' && isFirst)
          this.#clock.schedule(50, () => (this.#log.committedTerm = ++this.#log.term));
        if (isFirst && (fault === 'lost' || fault === 'lostWithLeader')) return fail('unknown');
        if (fault === 'refused' || (isFirst && (fault === 'refusedOnce' || errors[fault!])))
          return fail('notDone');
        let callCount = 0;
        this.#manager.startChange(change, (message, index = 0, isRetryable) => {
          check(++callCount === 1, 'a change starts or fails twice');
          if (isRetryable) fail('notDone');
          else if (message !== undefined) done({ type: 'threw', message });
          else if (fault === 'lostReply') fail('unknown');
          else done({ type: 'done', index, bytes });
        });
      },
    };
  }

  #tick(): void {
    const leader = this.#leader;
    leader.nowMs = this.#clock.monotonicMs();
    leader.firesHeartbeat().isReplicated(leader.others.filter((id) => !this.#down.includes(id)));
    this.#manager.onStep(leader.context);
    this.#clock.advance(100);
  }
}
