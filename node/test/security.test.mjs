import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { inspect } from 'node:util';

import * as support from './support.mjs';

test('TLS needs the right authority, and takes a token along', support.onHost, async (t) => {
  const certificate = support.certificate();
  t.after(certificate.remove);
  const { options } = await support.cluster({ arguments: [...certificate.arguments, '--token', 'secret'] });

  const reasons = [];
  const token = async (reason) => {
    reasons.push(reason);
    return reasons.length === 1 ? 'outdated' : { token: 'secret', expiresIn: 60_000 };
  };
  const client = support.client(t, { ...options, tls: { ca: certificate.ca }, token });
  await client.put('key', 'value');
  assert.deepEqual(reasons, ['first', 'refused']);

  const stranger = support.client(t, { ...options, tls: true, token: 'secret', timeout: 300 });
  await assert.rejects(stranger.get('key'), (error) => {
    assert.match(JSON.stringify(error.attempts), /certificate/);
    assert.equal(error.reason, 'no_connection');
    assert.doesNotMatch(inspect(error), /attempts/);
    return true;
  });
  const failing = support.client(t, { ...options, tls: { ca: certificate.ca }, token: () => { throw new Error('no key chain'); } });
  await assert.rejects(failing.get('key'), { code: 'UNAUTHENTICATED', message: /no key chain/ });
});

test('a token is not sent in plain text unless that is allowed', support.onHost, async (t) => {
  const { options } = await support.cluster({ arguments: ['--token', 'secret'] });
  assert.throws(() => support.client(t, { ...options, token: 'secret' }), { code: 'INVALID_ARGUMENT' });
  const client = support.client(t, { ...options, token: 'secret', allowPlaintextToken: true });
  assert.equal(await client.get('key'), null);
});

test('a function that returns no token is told what to return', async (t) => {
  const options = await support.maybeSecure(t, false);
  for (const wrong of [undefined, { access_token: 'secret' }]) {
    const client = support.client(t, { ...options, token: () => wrong, allowPlaintextToken: true });
    await assert.rejects(client.get('key'), { code: 'UNAUTHENTICATED', message: /must return a string or/ });
  }
});

test('a missing or damaged NODE_EXTRA_CA_CERTS is ignored, and a good one is trusted', async (t) => {
  const options = await support.maybeSecure(t, true);
  t.after(() => delete process.env.NODE_EXTRA_CA_CERTS);
  writeFileSync('damaged.pem', '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n');
  writeFileSync('good.pem', options.tls.ca);
  for (const [name, call] of [['missing', 'close()'], ['damaged', 'close()'], ['good', 'get("key")']]) {
    process.env.NODE_EXTRA_CA_CERTS = `${name}.pem`;
    const { code, output } = await support.run(
      `import { Client } from 'norikv'; await new Client(JSON.parse(process.argv[2])).${call};`, { ...options, tls: true, timeout: 60_000 });
    assert.equal(code, 0, output);
  }
});
