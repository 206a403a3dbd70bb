// A dependency of bundled.mjs in CommonJS. The last line is what TypeScript makes of a default import.
const quorate = require("quorate");

exports.required = quorate.__esModule ? quorate.default : quorate;
