try {
  module.exports = require('../dist/testing.js');
} catch (error) {
  throw require('./unbuilt.js')(error);
}
