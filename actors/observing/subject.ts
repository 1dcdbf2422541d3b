/**
 * Deep imports of the two RxJS classes used at run time. Importing `rxjs` itself loads 200 files, a
 * third of the startup time of a program that uses this package.
 */
export { Observable } from 'rxjs/internal/Observable';
export { Subject } from 'rxjs/internal/Subject';
