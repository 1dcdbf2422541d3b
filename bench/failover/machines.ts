/** The module for `serve --machines`. */
import { probeMachines } from '../../properties/evidence/testSupport/actorProbes/failoverProbe.js';
import type { Replicated } from '../../services/replicated/replicate.js';

export const machines: Replicated<any> = probeMachines();
