/**
 * Escape analysis, which shows that an object cannot change although it is not frozen. A variable
 * confines its object if a literal creates the object, and each use of the variable only reads it.
 *
 * The analysis follows the object's parts through expressions, variables and local functions. Any
 * form that it does not know is an escape, and so is an export. A value may go to XState, because
 * the audit watches the context.
 */
import { isNative } from '../model/argumentUses.js';
import { isBuiltIn } from '../model/chartFunctions.js';
import { classesOf, isActorLogic, oneOf, textOf } from './builtIns.js';
import { referencesIn } from './hiddenEffects.js';
import { type Binding, calleeNameOf, isAssigned, keyOf, type Syntax } from './nodeSyntax.js';

/** Calls that keep nothing of their arguments, and calls that belong to the chart. */
const readingCall = oneOf`console\.\w+ JSON\.stringify Object\.(?:keys|hasOwn|is) Array\.isArray
  structuredClone String Boolean expect .*\.(?:includes|indexOf|has)`;
/** The methods of a string that leave a global pattern as they found it. */
const patternCall = /\.(?:replace|replaceAll|match|matchAll|split)$/u;
const chartCall = /(?:^|\.)(?:createMachine|setup|provide|assign|raise|checkChart|testPaths)$/u;
/** Built-in methods by what they return: no member, one member, or a list of members. */
const testingMethod = oneOf`includes indexOf lastIndexOf join has hasOwnProperty some every
  find\w*Index forEach get[A-Z]\w+ to\w*String`;
const pickingMethod = /^(?:at|get|find|findLast)$/u;
const listingMethod = /^(?:filter|slice|concat|keys|values|toSorted|toReversed)$/u;
const creatingCall = oneOf`Map Set Date Array\.from Object\.(?:keys|values|entries|fromEntries)
  .*\.(?:map|filter|slice|split|concat|toSorted)`;
const readingParent =
  /^(?:(?:Binary|Unary)Expression|(?:Expression|If|ForIn|Switch)Statement|SwitchCase)$/u;
/** The analysis gives up after this many expressions, as it does in a recursion. */
const stepsMax = 1_000;
/** The key under which a function holds its result. */
const resultKey = '()';

/** Whether an object's own state can change. That of its members does not count. */
export function isMutable(value: object): boolean {
  if (value instanceof RegExp) return value.global || value.sticky;
  if (isActorLogic(value)) return false;
  if (typeof value === 'function')
    return (
      /\bstatic\s+#/u.test(textOf(value)) ||
      (Object.keys(value).length > 0 && !Object.isFrozen(value) && !isBuiltIn(value))
    );
  const hidesState = (it: object) =>
    isNative(it) ? !Array.isArray(value) : textOf(it).includes('.#');
  return !Object.isFrozen(value) || classesOf(value).some(hidesState);
}

/** Stands for an array, an object or a function through which the followed values are reached. */
class Holder {
  readonly values: readonly unknown[];
  readonly key: string | undefined;

  constructor(values: readonly unknown[], key?: string) {
    this.values = values;
    this.key = key;
  }
}

function hasMutablePart(value: unknown): boolean {
  if (value instanceof Holder) return value.values.some(hasMutablePart);
  return referencesIn(value).some(isMutable);
}

/** Returns the members with a name, or all members. */
function membersOf(values: readonly unknown[], key?: string): unknown[] {
  return values.flatMap((value: any) => {
    if (value instanceof Holder)
      return key !== 'length' && (key ?? value.key) === (value.key ?? key) ? value.values : [];
    if (Object(value) !== value) return [];
    if (key === undefined && value instanceof Map) return [new Holder([...value].flat())];
    if (key === undefined && value instanceof Set) return [...value];
    return (key === undefined ? Reflect.ownKeys(value) : [key]).map(
      (name) => Object.getOwnPropertyDescriptor(value, name)?.value,
    );
  });
}

/** Whether `value`, which the variable holds, cannot change. */
export function confines(binding: Binding, value: unknown): boolean {
  return new Analysis().confines(binding, value);
}

class Analysis {
  #stepCount = 0;

  confines(binding: Binding, value: unknown): boolean {
    if (binding?.constant !== true || this.#stepCount++ > stepsMax) return false;
    // A method that has its object as `this` can change it, or give it away.
    const usesThis = referencesIn(value)
      .flatMap((part) => Object.values<any>(Object.getOwnPropertyDescriptors(part)))
      .flatMap((it) => [it.value, it.get, it.set])
      .some((it) => typeof it === 'function' && /\bthis\b/u.test(textOf(it)));
    return !usesThis && this.#creates(binding.path, value) && this.#staysIn(binding, [value]);
  }

  /** Whether a declaration gets an object that nothing else holds. */
  #creates(path: Syntax, value: unknown): boolean {
    if (path.isVariableDeclarator())
      return path.get('id').isIdentifier() && this.#isFresh(path.get('init'), value);
    if (path.listKey !== 'params' || !path.isIdentifier()) return false;
    return (
      bindingOfFunction(path.parentPath)?.referencePaths.every(
        (use: Syntax) =>
          (use.parent.callee?.name === '__name' && use.parentPath.key === 'expression') ||
          (use.key === 'callee' && this.#isFresh(use.parentPath.get('arguments')[path.key], value)),
      ) === true
    );
  }

  #isFresh(expression: Syntax, value: any): boolean {
    const path = unwrapped(expression);
    if (!hasMutablePart(value) || path?.isRegExpLiteral()) return true;
    if (path?.node == null) return false;
    if (path.isIdentifier()) return this.confines(path.scope.getBinding(path.node.name), value);
    const isFlat = !membersOf([value]).some(hasMutablePart);
    if (path.isArrayExpression())
      return (
        isFlat ||
        path
          .get('elements')
          .every((it: Syntax) => !it.isSpreadElement() && this.#isFresh(it, value[it.key]))
      );
    if (path.isObjectExpression())
      return (
        classesOf(value).length === 0 &&
        (isFlat ||
          path
            .get('properties')
            .every((it: Syntax) =>
              membersOf([value], keyOf(it)).every((member) =>
                this.#isFresh(it.get('value'), member),
              ),
            ))
      );
    if (path.node.callee === undefined) return false;
    const [name, [first]] = [calleeNameOf(path), path.get('arguments')];
    if (name === 'Object.freeze') return this.#isFresh(first, value);
    if (isFlat) return creatingCall.test(name);
    return /^(?:Map|Set)$/u.test(name) && this.#isFresh(first, [...value]);
  }

  #staysIn(binding: Binding, values: readonly unknown[]): boolean {
    return binding?.referencePaths.every((use: Syntax) => this.#isRead(use, values)) === true;
  }

  /** Whether the variables of a pattern only read the values that it gets. */
  #binds(pattern: Syntax, values: readonly unknown[]): boolean {
    if (pattern === undefined || pattern.node === null || !values.some(hasMutablePart)) return true;
    if (pattern.isIdentifier())
      return this.#staysIn(pattern.scope.getBinding(pattern.node.name), values);
    if (pattern.isAssignmentPattern()) return this.#binds(pattern.get('left'), values);
    if (pattern.isVariableDeclaration())
      return this.#binds(pattern.get('declarations.0.id'), values);
    if (pattern.isArrayPattern())
      return pattern.get('elements').every((it: Syntax) => this.#binds(it, membersOf(values)));
    return (
      pattern.isObjectPattern() &&
      pattern
        .get('properties')
        .every((it: Syntax) =>
          this.#binds(it.isRestElement() ? it : it.get('value'), membersOf(values, keyOf(it))),
        )
    );
  }

  /** Whether an expression that has one of `values` leaves it unchanged and confined. */
  #isRead(path: Syntax, values: readonly unknown[]): boolean {
    if (!values.some(hasMutablePart)) return true;
    if (this.#stepCount++ > stepsMax) return false;
    const { key, parentPath: parent } = path;
    const isHeldBy = (holder: Syntax, parts = values, name?: string) =>
      this.#isRead(holder, [new Holder(parts, name)]);
    if (path.isClassMethod() || path.isExportDeclaration()) return false;
    if (path.isFunctionDeclaration()) return this.#staysIn(bindingOfFunction(path), values);
    if (path.isObjectMethod())
      return path.node.kind === 'method' && isHeldBy(parent, values, keyOf(path));
    if (readingParent.test(parent.type) || key === 'test' || key === 'property') return true;
    if (key === 'callee') return this.#isRead(parent, membersOf(values));
    if (path.listKey === 'arguments') return this.#isReadByCall(parent, key, values);
    if (key === 'object') {
      if (parent.key === 'callee') return this.#isReadByMethod(parent, values);
      return !isAssigned(parent) && this.#isRead(parent, membersOf(values, keyOf(parent)));
    }
    switch (parent.type) {
      case 'LogicalExpression':
      case 'ConditionalExpression':
      case 'SequenceExpression':
        return this.#isRead(parent, values);
      case 'TemplateLiteral':
        return parent.key !== 'quasi';
      case 'VariableDeclarator':
        return this.#binds(parent.get('id'), values);
      case 'AssignmentExpression':
        return this.#binds(parent.get('left'), values) && this.#isRead(parent, values);
      case 'AssignmentPattern':
        return this.#binds(parent, values);
      case 'ForOfStatement':
        return this.#binds(parent.get('left'), membersOf(values));
      case 'ArrayExpression':
        return isHeldBy(parent);
      case 'ObjectProperty':
        return isHeldBy(parent.parentPath, values, keyOf(parent));
      case 'SpreadElement':
        return parent.listKey === 'arguments'
          ? !membersOf(values).some(hasMutablePart)
          : isHeldBy(parent.parentPath, membersOf(values));
      case 'ReturnStatement':
      case 'ArrowFunctionExpression':
        return isHeldBy(path.getFunctionParent(), values, resultKey);
      default:
        return false;
    }
  }

  #isReadByCall(call: Syntax, position: number, values: readonly unknown[]): boolean {
    const name = calleeNameOf(call);
    const members = new Holder(membersOf(values));
    if (
      call
        .get('arguments')
        .slice(0, position)
        .some((it: Syntax) => it.isSpreadElement())
    )
      return false;
    if (name === 'Object.assign')
      return (
        position > 0 &&
        (!hasMutablePart(members) ||
          (call.get('arguments.0').isObjectExpression() && this.#isRead(call, [members])))
      );
    // esbuild wraps functions in `__name`.
    if (name === 'Object.freeze' || name === '__name') return this.#isRead(call, values);
    if (name === 'Object.entries') return this.#isRead(call, [new Holder([members])]);
    if (/^(?:Object\.values|Array\.from|Set)$/u.test(name) && call.node.arguments.length === 1)
      return this.#isRead(call, [members]);
    const callee = functionOf(call.get('callee'));
    if (callee !== undefined && this.#passes(callee, position, values)) return true;
    if (patternCall.test(name)) return values.every((it) => it instanceof RegExp);
    // Other libraries have these names too, so the call must also have XState's form.
    const isConfiguration =
      values.every((it) => it instanceof Holder) ||
      (/assign|raise|Machine/u.test(name) && call.node.arguments.length === 1);
    return readingCall.test(name) || (chartCall.test(name) && isConfiguration);
  }

  #passes(callee: Syntax, position: number, values: readonly unknown[]): boolean {
    if (!values.some(hasMutablePart)) return true;
    if (callee === undefined || /\barguments\b/u.test(callee.getSource())) return false;
    const parameters = callee.get('params');
    return parameters.at(-1)?.isRestElement() !== true && this.#binds(parameters[position], values);
  }

  #isReadByMethod(member: Syntax, values: readonly unknown[]): boolean {
    const [name, call] = [keyOf(member), member.parentPath];
    const isOwn = (it: any) =>
      !(it instanceof Holder) &&
      (name === undefined ? classesOf(Object(it)).length === 0 : Object.hasOwn(Object(it), name));
    if (values.every(isOwn)) return true;
    const methods = membersOf(values, name).filter(
      (it) => it instanceof Holder && it.key === resultKey,
    );
    if (methods.length > 0)
      return name !== undefined && !(name in []) && this.#isRead(call, membersOf(methods));
    if (name === undefined || values.some((it) => it instanceof Holder && it.key !== undefined))
      return false;
    const members = values.flatMap((it) => (it instanceof Map ? [...it].flat() : membersOf([it])));
    if (/^(?:some|every|find\w*|forEach|filter|map|flatMap|reduce|toSorted)$/u.test(name)) {
      const callback = functionOf(call.get('arguments')[0]);
      const given = { reduce: [members, members, [], values], toSorted: [members, members] }[
        name
      ] ?? [
        members,
        values.some((it) => it instanceof Map || it instanceof Set) ? members : [],
        values,
      ];
      if (name === 'reduce' && call.node.arguments.length > 1) given[0] = [];
      if (!given.every((parts, index) => this.#passes(callback, index, parts))) return false;
    }
    if (testingMethod.test(name) || /^(?:map|flatMap|reduce)$/u.test(name)) return true;
    if (pickingMethod.test(name)) return this.#isRead(call, members);
    if (name === 'entries') return this.#isRead(call, [new Holder([new Holder(members)])]);
    return listingMethod.test(name) && this.#isRead(call, [new Holder(members)]);
  }
}

/** Skips the counter that Istanbul, and the call that esbuild, puts around a value. */
function unwrapped(path: Syntax): Syntax {
  if (path?.isSequenceExpression()) return unwrapped(path.get('expressions').at(-1));
  return path?.node?.callee?.name === '__name' ? path.get('arguments.0') : path;
}

/** Returns the definition of a function that is inline, or a constant of the same script. */
function functionOf(path: Syntax): Syntax {
  const binding = path?.isIdentifier() ? path.scope.getBinding(path.node.name) : undefined;
  const declared = binding?.constant === true ? binding.path : path;
  const value = unwrapped(declared?.isVariableDeclarator() ? declared.get('init') : declared);
  return value?.isFunction() ? value : undefined;
}

function bindingOfFunction({ node, parent, parentPath }: Syntax): Binding {
  const id = node.type === 'FunctionDeclaration' ? node.id : parent.id;
  return id?.name === undefined ? undefined : parentPath.scope.getBinding(id.name);
}
