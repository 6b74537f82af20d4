// Like one_get.cpp, with the package's folder as the first argument. END is `close`, `grace`, `collect`, `run` or `exit`.
const [, , folder, url, key, end] = process.argv;
let client = new (require(folder).Client)(url);
client.get(key).then(() => 'ok', (error) => error.message).then((text) => {
  console.log(text);
  if (end === 'close') return client.close();
  if (end === 'grace') return client.close({ grace: 0 });
  if (end === 'exit') process.exit();
  if (end === 'collect') {
    client = undefined;
    setTimeout(globalThis.gc, 100);
  }
});
