// Prints a snapshot of the package's types, so that a change of them shows in the diff. The test `node` fails while the
// types differ from the recorded ones. Then run this:
//
//   node tests/node/record_types.cjs build/node/package > tests/node/recorded_types.mts
//
// The snapshot is a program that makes each type, calls each signature, reads each property, and overrides the client's
// methods. So if the old snapshot no longer compiles, the change may break users' programs.
const { createRequire } = require('node:module');
const { join, resolve } = require('node:path');

const folder = resolve(process.argv[2]);
const requireTool = createRequire(join(folder, 'package.json'));
const { API, ModuleKind, SymbolFlags } = requireTool('typescript/sync');
const ts = requireTool('typescript/ast');

const entries = { norikv: join(folder, 'dist', 'index.d.ts'), testing: join(folder, 'dist', 'testing.d.ts') };
using api = new API({ cwd: folder });
const program = api.createProgram(Object.values(entries), { module: ModuleKind.NodeNext, types: ['node'] });
const { checker } = program.getProject();

const text = (node) => api.printer.printNode(node).replace(/\s+/g, ' ').replace(/^(export )?(declare )?/, '');
const target = (symbol) => (symbol.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol);
const declarationsOf = (symbol) => symbol.declarations.map((handle) => handle.resolve());
const isOwn = (node) => node.getSourceFile().fileName.startsWith(join(folder, 'dist'));
const has = (node, flag) => (ts.getCombinedModifierFlags(node) & flag) !== 0;
const isPublic = (member) => isOwn(member) && !has(member, ts.ModifierFlags.Private) && !(member.name && ts.isPrivateIdentifier(member.name));
const isEnumeration = (type) => type !== undefined && ts.isUnionTypeNode(type) && type.types.every(ts.isLiteralTypeNode);

const generics = (...nodes) => nodes.flatMap((node) => node?.typeParameters ?? []);
const angled = (items, end = '') => (items.length > 0 ? `<${items.join(', ')}${end}>` : '');
const bounded = ({ name, constraint }) => name.text + (constraint ? ` extends ${text(constraint)}` : '');
const declared = (...nodes) => angled(generics(...nodes).map(bounded), ',');
const passed = (node) => angled(generics(node).map(({ name }) => name.text));

/** The name of each exported symbol in today's package. */
const todays = new Map();
for (const [space, file] of Object.entries(entries)) {
  for (const symbol of checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file))))
    todays.set(target(symbol), `${space}.${symbol.name}`);
}

/** The exported symbols, and the package's other types that their declarations name. */
const symbols = new Set(todays.keys());
function addNamed(node) {
  const symbol = ts.isIdentifier(node) && checker.getSymbolAtLocation(node);
  const isType = symbol && target(symbol).flags & (SymbolFlags.Interface | SymbolFlags.TypeAlias | SymbolFlags.Class);
  if (isType && isOwn(declarationsOf(target(symbol))[0])) symbols.add(target(symbol));
  if (!ts.isClassElement(node) || isPublic(node)) node.forEachChild(addNamed);
}
for (const symbol of symbols) declarationsOf(symbol).forEach(addNamed);

/** A function that has the signature of a declaration, and passes its arguments on. `owner`: its class, if it has one. */
function use(member, callee, owner) {
  const self = owner && `${owner.name.text}${passed(owner)}`;
  const result = member.type ? text(member.type).replace(/\bthis\b/, self) : member.parent.name.text;
  const isCall = member.parameters !== undefined && !ts.isGetAccessorDeclaration(member);
  const parameters = [...(owner ? [`self: ${self}`] : []), ...(member.parameters ?? []).map(text)];
  const call = isCall ? `${passed(member)}(${member.parameters.map(({ name }) => name.text).join(', ')})` : '';
  const spread = member.parameters?.at(-1)?.dotDotDotToken ? call.replace(/\w+\)$/, '...$&') : call;
  return `${declared(owner, member)}(${parameters.join(', ')}): ${result}${member.postfixToken ? ' | undefined' : ''} => ${callee}${spread};`;
}

const access = ({ name }) => (ts.isComputedPropertyName(name) ? text(name) : `.${name.text}`);
const membersOf = (type) => type.getProperties().flatMap(declarationsOf).filter(isPublic);

/** A class matches only itself, so its name stands for today's class. */
function* usesOfClass(symbol, today) {
  const owner = declarationsOf(symbol).find((it) => !ts.isVariableDeclaration(it));
  yield `type ${symbol.name}${angled(generics(owner).map(text)).replace('in out ', '')} = ${today}${passed(owner)};`;
  const statics = checker.getTypeOfSymbol(symbol);
  for (const declaration of statics.getConstructSignatures().map((signature) => signature.declaration?.resolve()))
    if (declaration && isOwn(declaration)) yield use(declaration, `new ${today}`);
  for (const member of membersOf(statics)) yield use(member, today + access(member));
  const members = membersOf(checker.getDeclaredTypeOfSymbol(symbol));
  for (const member of members) yield use(member, `self${access(member)}`, owner);
  if (symbol.name !== 'Client') return;
  const defaults = generics(owner).map((it) => `type ${it.name.text} = ${text(it.defaultType)}; `).join('');
  const methods = members.filter(ts.isMethodDeclaration).map(text).join(' ');
  yield `declare namespace overriding { ${defaults}class Subclass extends ${today} { ${methods} } }`;
}

function* usesOfType(symbol, today) {
  const { name } = symbol;
  const [node] = declarationsOf(symbol);
  const [own, other] = [name, today].map((it) => it + passed(node));
  if (isEnumeration(node.type) || text(node).includes('unique symbol')) {
    yield `type ${name} = ${today};`;
    if (isEnumeration(node.type)) yield `(value: ${text(node.type)}): ${today} => value;`;
    return;
  }
  const growing = (node.members ?? []).filter((member) => isEnumeration(member.type) && !member.postfixToken);
  yield growing.reduce((all, it) => all.replace(text(it), `${it.name.text}: ${text(it.type)} | ${other}['${it.name.text}'];`), text(node));
  yield `${declared(node)}(value: ${own}): ${other} => value;`;
  if (node.members) yield `${declared(node)}(key: keyof ${own}): keyof ${other} => key;`;
}

function usesOf(symbol) {
  const today = todays.get(symbol);
  if (today === undefined) return symbol.flags & SymbolFlags.Class ? [] : declarationsOf(symbol).map(text);
  if (symbol.flags & SymbolFlags.Function) return declarationsOf(symbol).map((it) => use(it, today));
  return [...(symbol.flags & SymbolFlags.Value ? usesOfClass : usesOfType)(symbol, today)];
}

console.log('// What the types allow; written by record_types.cjs. Compiled, but never run.');
console.log("import type { EventEmitter } from 'node:events';\nimport * as norikv from 'norikv';\nimport * as testing from 'norikv/testing';");
// The compiler's order of exports is not specified.
const sorted = [...symbols].sort((a, b) => a.name.localeCompare(b.name, 'en'));
for (const uses of sorted.map(usesOf)) if (uses.length > 0) console.log(`\n${uses.join('\n')}`);
