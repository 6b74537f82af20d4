// Starts build.sh where there is a shell for it.
const { spawnSync } = require('node:child_process');
const { join } = require('node:path');

if (process.platform === 'win32') {
  console.error("norikv can't be installed from git on Windows. Run `./dev node` in a clone on Debian, for example in " +
    'WSL, and install the file build-node/package/norikv-*.tgz, which has an add-on for Windows x64.');
  process.exitCode = 1;
} else {
  process.exitCode = spawnSync('sh', [join(__dirname, 'build.sh')], { stdio: 'inherit' }).status ?? 1;
}
