/** The paths of a job's files. Each job has a private folder inside the output folder. */

export const jobFolderPrefix = '.mapreduce-';

export function isOutputName(name: string): boolean {
  return /^mr-out-\d+$/u.test(name);
}

export class JobFolder {
  readonly outFolder: string;
  readonly jobName: string;
  readonly path: string;

  constructor(outFolder: string, jobName: string) {
    this.outFolder = outFolder;
    this.jobName = jobName;
    this.path = `${outFolder}/${jobFolderPrefix}${jobName}`;
  }

  /** The intermediate file that an attempt at map task `map` writes for reduce task `reduce`. */
  intermediate(map: number, reduce: number, token: number): string {
    return `${this.path}/mr-${map}-${reduce}.${token}`;
  }

  /** The path of the temporary file to which an attempt spills one sorted run of pairs. */
  spill(token: number, run: number, reduce: number): string {
    return `${this.path}/spill-${token}-${run}-${reduce}`;
  }

  /** An attempt's temporary UTF-8 copy of a compressed or encoded input file. */
  decodedInput(token: number): string {
    return `${this.path}/plain-${token}`;
  }

  /** The unpublished output of an attempt at reduce task `reduce`. */
  attemptOutput(reduce: number, token: number): string {
    return `${this.path}/mr-out-${reduce}.${token}`;
  }

  /** The published output of reduce task `reduce`. */
  output(reduce: number): string {
    return `${this.outFolder}/mr-out-${reduce}`;
  }
}
