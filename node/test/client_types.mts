// Checks the types that depend on a client's default encoding. Compiled, but never run.
import { Client, type ClientOptions, type Entry, type GetOptions, type KeyEvent } from 'norikv';
import { type Cluster, type ServeOptions, serve, startServer } from 'norikv/testing';

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? unknown : never;
/** `is<Expected>()(value)` compiles only if the value has exactly that type. */
declare function is<Expected>(): <Actual>(value: Actual & Same<Expected, Actual>) => void;
interface User { name: string }
declare const anyOptions: GetOptions;
declare const options: ClientOptions;

const cluster: Cluster = await (Math.random() < 0.5 ? serve : startServer)({ profile: 'realistic' });
const url = cluster.plainUrl;
const bytes = new Client(url, { maxQueuedCalls: 1, maxQueuedBytes: undefined, encoding: undefined });
const text = new Client({ ...options, encoding: 'utf8' });
const json = new Client(url, { encoding: 'json', timeout: 5 });
is<Client>()(bytes);
is<Client>()(new Client(url, { encoding: 'buffer' }));
is<Client>()(await Client.connect(options));
is<Client<'utf8'>>()(text);
is<Client<'json'>>()(await Client.connect({ ...options, encoding: 'json' }));
is<Client>()(await Client.connect(url));
is<Client>()(await Client.connect(new URL(url), { timeout: 5 }, { signal: AbortSignal.abort() }));
is<Client<'json'>>()(await Client.connect(url, { encoding: 'json' }));
is<Client<'json'>>()(await json.ref().ready({ signal: AbortSignal.abort() }));

is<Buffer | null>()(await bytes.get('a'));
is<Buffer | null>()(await bytes.get('a', { encoding: 'buffer' }));
is<number>()(bytes.stats().queueTime.p99);
is<string | null>()(await text.get('a', { timeout: 5 }));
is<string | null>()(await text.get('a', anyOptions));
is<Buffer | null>()(await text.get('a', { encoding: 'buffer' }));
is<User | null>()(await text.get<User>('a', { encoding: 'json' }));
is<User | null>()(await json.get<User>('a'));
is<string | null>()(await json.get('a', { encoding: 'utf8' }));
is<Entry<unknown> | null>()(await json.getEntry('a'));
is<Entry<string> | null>()(await text.getEntry('a'));
is<(User | null)[]>()(await json.getMany<User>(['a']));
is<(Buffer | null)[]>()(await json.getMany(['a'], { encoding: 'buffer' }));
is<Entry<number> | null>()(await json.update<number>('a', (count) => (count ?? 0) + 1));
is<Entry<string> | null>()(await text.update('a', (value) => value?.trim()));
is<Entry | null>()(await json.update('a', (value) => value?.subarray(1), { encoding: 'buffer' }));
for await (const event of json.watchKey<User>('a')) is<KeyEvent<User>>()(event);
for await (const event of text.watchKey('a', { interval: 5 })) is<KeyEvent<string>>()(event);
await json.put('a', { name: 'b' }, { ttl: 5, unenforced: true });
await json.put('a', Buffer.alloc(1), { encoding: 'buffer' });
await json.putMany(new Map([['a', { name: 'b' }]]));
await using loop = json.watchKey('a');
await loop.next();

// @ts-expect-error: an object needs JSON
await text.put('a', { name: 'b' });
// @ts-expect-error: the same with an encoding of the call
await json.put('a', { name: 'b' }, { encoding: 'utf8' });
// @ts-expect-error: the same in bulk
await text.putMany([['a', 1]]);
// @ts-expect-error: only JSON has a type to name
await bytes.get<User>('a');
// @ts-expect-error: the type needs the option
new Client<'json'>(url);
// @ts-expect-error: the same through the variable
export const unset: Client<'json'> = new Client(url);
// @ts-expect-error: a function for Buffers would get JSON values
export const other: Client = json;

declare const either: 'utf8' | 'buffer';
is<Buffer | string | null>()(await new Client(url, { encoding: either }).get('a'));
const JsonClient: new (url: string, options: { encoding: 'json' }) => Client<'json'> = Client;
class Store extends JsonClient {
  constructor() { super(url, { encoding: 'json' }); }
  user = () => this.get<User>('user');
}
is<User | null>()(await new Store().user());

// Without an encoding, the name means what it did as a plain class.
declare const instance: InstanceType<typeof Client>;
declare const anything: unknown;
is<Client>()(instance);
if (anything instanceof Client) is<Client>()(anything);
class Logging extends Client {
  override close() { return super.close(); }
}
is<Buffer | null>()(await new Logging(url).get('a'));
Client.defaultMaxListeners = 20;

// A configuration without types gives a plain client, unless the program names another.
const config = JSON.parse('{}');
const untyped = [new Client(config.url), new Client(url, config.options), new Client({ ...config, timeout: 5 }), await Client.connect(config)];
is<Client[]>()(untyped);
is<Client>()(await Client.connect(config.url, config.options));
is<Client<'json'>>()(new Client(config.url, { encoding: 'json' }));
export const declared: Client<'json'> = new Client(config.url, config.options);

// The two test servers take the same options.
declare const shared: ServeOptions;
declare const served: Awaited<ReturnType<typeof serve>>;
await startServer(shared);
is<Cluster>()(served);
is<Cluster>()(await serve(shared));
