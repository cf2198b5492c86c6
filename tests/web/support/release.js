// The programs of this build, and those of the previous release.

import { join } from "node:path";

import { WEB_FILES } from "./files.js";
import { ROOT, TARGET, program } from "./process.js";

/** This build. */
export const CURRENT = { name: "this build", program, webFiles: WEB_FILES, pythonPackage: join(ROOT, "client-fltk/python") };

const PREVIOUS_SOURCES = join(TARGET, "previous-release");

/** The previous release, which `cargo xtask test --suite compatibility` builds. */
export const PREVIOUS = {
  name: "the previous release",
  program: (name) => join(PREVIOUS_SOURCES, "target/debug", name),
  webFiles: join(PREVIOUS_SOURCES, "target/web"),
  pythonPackage: join(PREVIOUS_SOURCES, "client-fltk/python"),
  sensorFirmware: join(PREVIOUS_SOURCES, "target/firmware/thumbv7m-none-eabi/release/sensor"),
};
