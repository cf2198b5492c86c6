// wasm-bindgen generates this module when the page is bundled, which is after the type check.
declare module "*/web.js";
