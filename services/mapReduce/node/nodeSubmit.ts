/** Validates a job request, and submits it as a plan. A failure leaves nothing behind. */
import { randomBytes } from 'node:crypto';
import path from 'node:path';
import { isSupportedEncoding } from '../../../actors/basics/textEncoding.js';
import type { ActorConnection } from '../../replicated/client/followChanges.js';
import type { Parameters } from '../job/app.js';
import { isOutputName, JobFolder } from '../job/jobFolder.js';
import { type JobPlan, planDefaults, validateJobPlan } from '../job/jobPlan.js';
import { JobRefused } from '../job/jobRefused.js';
import {
  discardJobFolder,
  jobsWithFolders,
  listFolder,
  makeJobFolder,
  removeJobFolder,
  removeOrphanedFolders,
} from '../job/nodeJobFolders.js';
import { readsWholeFiles, validateWholeFiles, wholeFileBytesMax } from '../job/wholeFiles.js';
import { boardAt, jobAt } from '../mapReduceMachines.js';
import { builtInApps, loadApp } from '../tasks/nodeLoadApp.js';
import { type InputControls, resolveInputFiles } from './nodeInputFiles.js';

/** A job as the user specifies it. Paths may be relative to the working directory. */
export interface JobRequest
  extends Partial<Omit<JobPlan, 'app' | 'files' | 'inFolder' | 'outFolder'>> {
  /** The path of a module, or the name of a built-in app. */
  readonly app: string;
  /** The parameters of an app whose module exports a function. Default: none. */
  readonly parameters?: Parameters;
  /** The input files or folders. `-` means standard input, which only local workers can read. */
  readonly files: readonly string[];
  /** The folder for the output files. */
  readonly outFolder: string;
}

/** The options that are copied from the request to the plan unchanged. */
const copiedOptions = [
  ...(Object.keys(planDefaults) as (keyof typeof planDefaults)[]),
  'separator',
  'encoding',
] as const;

/**
 * Builds a validated plan. Rejects with {@link JobRefused} or `AppRefused` if the request is
 * invalid. If the signal aborts, stops reading standard input and rejects with the signal's reason.
 */
export async function createJobPlan(
  request: JobRequest,
  controls: InputControls = {},
): Promise<JobPlan> {
  const { app, files, outFolder, parameters = {} } = request;
  const specifiedOptions = copiedOptions.flatMap((name) => {
    const value = request[name];
    return value === undefined ? [] : [[name, value] as const];
  });
  assertTextOptions(request);
  const options = { ...planDefaults, ...Object.fromEntries(specifiedOptions) };
  const isBuiltIn = (builtInApps as readonly string[]).includes(app);
  const appPath = isBuiltIn ? app : path.resolve(app);
  const loadedApp = await loadApp(appPath, parameters);
  const isWhole = readsWholeFiles(loadedApp);
  // Without splits, the requested size still limits how many small files share a task.
  const splitBytes = isWhole ? Math.min(options.splitBytes, wholeFileBytesMax) : options.splitBytes;
  const plan: JobPlan = {
    ...options,
    splitBytes: isWhole ? wholeFileBytesMax : splitBytes,
    app: appPath,
    parameters,
    inFolder: process.cwd(),
    files: await resolveInputFiles(files, { ...options, ...controls, splitBytes }),
    outFolder: path.resolve(outFolder),
  };
  const validationError = validateWholeFiles(loadedApp, plan) ?? validateJobPlan(plan);
  if (validationError !== undefined) throw new JobRefused(validationError);
  assertNoOutputs(plan);
  return plan;
}

/** Validates `encoding` and `separator`. The client does this because older servers do not. */
function assertTextOptions({ encoding, separator = ' ' }: JobRequest): void {
  if (!/^[^\r\n]+$/u.test(separator))
    throw new JobRefused('separator: must be non-empty, without line breaks');
  if (isSupportedEncoding(encoding)) return;
  throw new JobRefused(`encoding: ${encoding} is not known; an example is latin1`);
}

/**
 * Throws if the output folder contains any output file, even a file that this job would not
 * overwrite. Otherwise a reader could mistake the outputs of two jobs for those of a single job.
 */
function assertNoOutputs({ outFolder }: JobPlan): void {
  const name = listFolder(outFolder).find(isOutputName);
  if (name === undefined) return;
  const output = path.join(outFolder, name);
  throw new JobRefused(`${output} exists already: remove it, or choose another folder (--out)`);
}

export interface SubmitOptions {
  /** Whether this process is the coordinator, so that the job ends with it. Default: false. */
  readonly isLocal?: boolean;
  /** Called with a message for each orphaned job folder that was removed. */
  readonly onCleared?: ((line: string) => void) | undefined;
  /** Aborts the submission, so that no job is left on the cluster. */
  readonly signal?: AbortSignal | undefined;
}

/** Submits the job and returns its name. Rejects with {@link JobRefused} or a connection error. */
export async function submit(
  connection: ActorConnection,
  plan: JobPlan,
  { isLocal = false, onCleared = () => {}, signal }: SubmitOptions = {},
): Promise<string> {
  const name = randomBytes(6).toString('hex');
  const { outFolder } = plan;
  try {
    const folder = new JobFolder(outFolder, name);
    runOrReject(`the folder ${outFolder} cannot be written`, () => makeJobFolder(folder, isLocal));
    if (!isLocal)
      for (const line of await removeEndedJobFolders(connection, outFolder)) onCleared(line);
    // Check for other jobs only after creating this job's folder, so that two concurrent
    // submissions detect each other.
    for (const line of removeOrphanedFolders(outFolder, name)) onCleared(line);
    await submitAndEnqueue(connection, plan, name, signal);
  } catch (error) {
    discardJobFolder(plan, name);
    throw error;
  }
  return name;
}

/** Removes the folders of jobs that have ended on this cluster, and returns a message for each. */
async function removeEndedJobFolders(
  connection: ActorConnection,
  outFolder: string,
): Promise<string[]> {
  const removalMessages: string[] = [];
  for (const name of jobsWithFolders(outFolder)) {
    // The folder of a job that this cluster does not know is kept, because the job may belong to
    // another cluster.
    const { status = 'active', value } = (await jobAt(connection, name).find()) ?? {};
    if (status === 'active') continue;
    removeJobFolder({ outFolder }, name);
    removalMessages.push(`removed ${new JobFolder(outFolder, name).path}: its job is ${value}`);
  }
  return removalMessages;
}

async function submitAndEnqueue(
  connection: ActorConnection,
  plan: JobPlan,
  name: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  const job = jobAt(connection, name);
  await job.execute({ type: 'submit', plan }, { signal });
  try {
    await boardAt(connection).execute({ type: 'post', job: name }, { signal });
  } catch (error) {
    // The job may have been queued despite the error, so cancel it to avoid wasted work.
    await job.execute({ type: 'cancel' }, { timeoutMs: 1_000 }).catch(() => {});
    throw error;
  }
}

function runOrReject<T>(description: string, run: () => T): T {
  try {
    return run();
  } catch (cause) {
    throw new JobRefused(`${description}: ${(cause as Error).message}`, { cause });
  }
}
