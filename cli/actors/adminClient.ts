/** Connects the commands of `raftchart actors` to a server, and prints their results. */
import { oneLine } from '../../actors/basics/sanitizeText.js';
import type {
  ActiveStates,
  ActorAdmin,
  AdminFilter,
} from '../../services/platform/operations/admin/actorAdmin.js';
import {
  AdminHttpError,
  httpAdmin,
  type PostJson,
} from '../../services/platform/operations/admin/httpAdmin.js';
import { badInput, CliError } from '../cliError.js';
import { secretOfVariable } from '../environment.js';
import { type JsonOption, printResult } from '../terminal/printResult.js';

export interface AdminOptions extends JsonOption {
  /** The URL of the server's live view. */
  readonly http: string;
  readonly token?: string;
}

export type FilterOptions = Omit<AdminFilter, 'machine'>;

/** The number of instances in one request, and its timeout in ms. */
export const pageLength = 1_000;
const requestTimeoutMs = 120_000;

function tokenFromEnvironment(): string | undefined {
  try {
    return (
      secretOfVariable('RAFTCHART_HTTP_ADMIN_TOKEN') ||
      secretOfVariable('RAFTCHART_HTTP_TOKEN') ||
      secretOfVariable('RAFTCHART_PASSWORD') ||
      undefined
    );
  } catch (error) {
    throw badInput(`the token cannot be read: ${(error as Error).message}`, error);
  }
}

/** Calls `use` with a client, and turns the failure of a request into a {@link CliError}. */
export async function withAdmin<T>(
  { http, token }: AdminOptions,
  use: (admin: ActorAdmin) => Promise<T>,
): Promise<T> {
  const secret = token || tokenFromEnvironment();
  const post: PostJson = async (url, init) => {
    try {
      const signal = AbortSignal.timeout(requestTimeoutMs);
      const response = await fetch(url, { ...init, signal, redirect: 'error' });
      const text = await response.text();
      return { status: response.status, text: async () => text };
    } catch (cause) {
      const { message } = ((cause as Error).cause ?? cause) as Error;
      const remedy = 'name the --http address of a running server with --http';
      throw new CliError(`no response from ${http} (${message}); ${remedy}`, { cause });
    }
  };
  try {
    return await use(httpAdmin(http, secret, post));
  } catch (error) {
    if (error instanceof SyntaxError) throw new CliError(`${http} is not a server of raftchart`);
    throw error instanceof AdminHttpError ? explain(error, http) : error;
  }
}

function explain(cause: AdminHttpError, url: string): CliError {
  const { status, message } = cause;
  if (status === 400) return badInput(message, cause);
  if (status === 401) return new CliError('the token is missing or wrong; give it with --token');
  if (status !== 404) return new CliError(message, { cause });
  return new CliError(`${url} serves no actors; start the server with --machines`, { cause });
}

export function filterOf({
  prefix,
  state,
  status,
  condition,
  context,
  deadLetters,
}: FilterOptions): FilterOptions {
  return { prefix, state, status, condition, context, deadLetters };
}

/** Prints a result. Keys, contexts and errors are user data, and must not control the terminal. */
export function printInstances(options: JsonOption, document: object, lines: readonly string[]) {
  const safeLines = lines.map((line) => oneLine(line, Number.POSITIVE_INFINITY));
  printResult(options, document, safeLines);
}

/** Returns the innermost active states as dotted paths: `paying.card, shipping.packed`. */
export function stateText(value: ActiveStates | undefined): string {
  const leavesOf = (part: ActiveStates = {}): string[] =>
    typeof part === 'string'
      ? [part]
      : Object.entries(part).flatMap(([name, child]) => {
          const leaves = leavesOf(child);
          return leaves.length === 0 ? name : leaves.map((leaf) => `${name}.${leaf}`);
        });
  return leavesOf(value).join(', ');
}
