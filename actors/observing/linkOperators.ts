/** Models network links as RxJS operators, for servers, in-memory networks and test clusters. */
import type { SchedulerLike, Subscription } from 'rxjs';
import type { ServerId } from '../../machines/state/entry.js';
import type { Message } from '../../machines/state/messages.js';
import { type Rpc, toRpc } from './rpcs.js';
import { Observable, Subject } from './rxjsImports.js';

/** Describes a link: its sender, its receiver, and the scheduler for RxJS time operators. */
export interface LinkContext {
  readonly from: ServerId;
  readonly to: ServerId;
  readonly scheduler: SchedulerLike;
}

/**
 * An RxJS operator that models the network link from one server to another. Its input is the RPCs
 * that `from` sends to `to`, and its output is the RPCs that arrive. It is called once for each
 * direction of each pair of servers. It is an error if the output completes, or emits a value that
 * is not an RPC.
 *
 * @example
 * const slow: Link = (rpcs$, { to }) => (to === 's3' ? rpcs$.pipe(delay(20)) : rpcs$);
 */
export type Link = (rpcs$: Observable<Rpc>, context: LinkContext) => Observable<Rpc>;

export interface LinksOptions {
  readonly link: Link;
  readonly scheduler: SchedulerLike;
  readonly from: ServerId;
  /** The seed that each RPC carries to the random operators. */
  readonly seed?: number;
  /** Whether a value is a message of the link's protocol. Default: of Raft. */
  readonly isMessage?: ((value: unknown) => boolean) | undefined;
  /** Delivers a message that the link's operator has let through. */
  readonly deliver: (to: ServerId, message: Message) => void;
  /** Receives the error of a link. By default, RxJS reports it as an uncaught exception. */
  readonly onError?: (error: unknown) => void;
}

export class Links {
  readonly #options: LinksOptions;
  readonly #inputs = new Map<ServerId, Subject<Rpc>>();
  readonly #subscriptions: Subscription[] = [];

  constructor(options: LinksOptions) {
    this.#options = options;
  }

  /** Creates the link to `to`, unless it exists. The timers of its operators start now. */
  open(to: ServerId): void {
    const { link, scheduler, from, deliver, onError, isMessage = isRaftMessage } = this.#options;
    if (to === from || this.#inputs.has(to)) return;
    const input = new Subject<Rpc>();
    const output$ = link(input.asObservable(), { from, to, scheduler });
    if (typeof (output$ as Partial<typeof output$> | undefined)?.subscribe !== 'function')
      throw new TypeError(`link: the function returned no Observable for ${from} to ${to}`);
    this.#inputs.set(to, input);
    const subject = `link: the Observable for ${from} to ${to}`;
    const subscription = checked(output$, subject, isMessage).subscribe({
      next: ({ message }) => deliver(to, message),
      ...(onError && { error: onError }),
    });
    this.#subscriptions.push(subscription);
  }

  /** Passes a message to its link. Drops the message if that link is not open. */
  send(to: ServerId, message: Message): void {
    const { scheduler, seed } = this.#options;
    const rpc = toRpc('outbound', to, message, scheduler.now());
    this.#inputs.get(to)?.next(seed === undefined ? rpc : { ...rpc, seed });
  }

  /** Ends all links, and drops the messages that their operators hold. */
  close(): void {
    for (const subscription of this.#subscriptions.splice(0)) subscription.unsubscribe();
    this.#inputs.clear();
  }
}

/** Mirrors a link's output, but fails if it completes or emits a value that is not an RPC. */
function checked(
  output$: Observable<unknown>,
  subject: string,
  isMessage: (value: unknown) => boolean,
): Observable<Rpc> {
  return new Observable((subscriber) =>
    output$.subscribe({
      next(value) {
        if (isMessage((value as Partial<Rpc> | undefined)?.message)) subscriber.next(value as Rpc);
        else subscriber.error(new TypeError(`${subject} emitted ${nonRpcText(value)}`));
      },
      error: (error: unknown) => subscriber.error(error),
      complete() {
        const remedy = 'to drop all RPCs, use filter(() => false) or NEVER';
        subscriber.error(new Error(`${subject} completed, so no RPC can arrive; ${remedy}`));
      },
    }),
  );
}

function isRaftMessage(value: unknown): boolean {
  const { type, from, term } = (value ?? {}) as Partial<Message>;
  return typeof type === 'string' && typeof from === 'string' && typeof term === 'number';
}

function nonRpcText(value: unknown): string {
  if (Array.isArray(value)) return 'an array instead of an RPC; flatten it with mergeAll()';
  if (isRaftMessage(value)) return 'a message instead of the RPC that contains it';
  return `a value of type ${value === null ? 'null' : typeof value} that is not an RPC`;
}
