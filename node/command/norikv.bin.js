// Runs on Windows in place of norikv.bin; see WINDOWS_FIRST_LINE in package.py.
console.error(`norikv: ${require('../dist/windows.js').notOnWindows('the command')}`);
process.exitCode = 127;
