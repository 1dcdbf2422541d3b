/**
 * Imports the RxJS classes used at run time directly from their files. Importing `rxjs` itself
 * would load 200 files, which would take a third of the startup time of a program that uses this
 * package.
 */
export { Observable } from 'rxjs/internal/Observable';
export { Subject } from 'rxjs/internal/Subject';
export { Subscription } from 'rxjs/internal/Subscription';
