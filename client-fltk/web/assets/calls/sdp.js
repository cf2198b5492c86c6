// Reads and writes the few parts of a session description (RFC 8866) that calls depend on.
//
// All media is bundled on one transport, so only the first media section has candidates.

/** Longest description that is sent, in characters. With the escapes of JSON it stays below a signal's 16 KiB. */
const SDP_LENGTH_MAX = 12_000;

/** Most candidates in a description. Each pair of candidates is probed, so a peer must not be able to list hundreds. */
export const CANDIDATES_MAX = 32;

/** The media sections of every description: the microphone, the camera, the screen and the data channel. */
const SECTIONS = "audio video video application";

const linesOf = (sdp) => sdp.split(/[\r\n]+/).filter(Boolean);
const textOf = (lines) => `${lines.join("\r\n")}\r\n`;
const isSectionStart = (line) => line.startsWith("m=");
const isCandidate = (line) => line.startsWith("a=candidate:");

export function hasExpectedSections(sdp) {
  const kinds = linesOf(sdp).filter(isSectionStart).map((line) => line.slice("m=".length).split(" ")[0]);
  return kinds.join(" ") === SECTIONS;
}

/** The ICE username fragment, which changes with each ICE restart. */
export const usernameFragmentOf = (sdp) => /^a=ice-ufrag:(\S+)/m.exec(sdp)?.[1];

/** The fingerprints of the sender's DTLS certificates, as one text that does not depend on their order or repetition. */
export function fingerprintsOf(sdp) {
  const fingerprints = linesOf(sdp).map((line) => line.toLowerCase()).filter((line) => line.includes("fingerprint"));
  return [...new Set(fingerprints)].sort().join();
}

/** The candidates, in the form of `RTCIceCandidate.candidate`. */
export const candidatesOf = (sdp) => linesOf(sdp).filter(isCandidate).map((line) => line.slice("a=".length));

export function withoutCandidates(sdp) {
  return textOf(linesOf(sdp).filter((line) => !isCandidate(line) && line !== "a=end-of-candidates"));
}

/**
 * Removes the `rtcp-fb` lines of payload types that their section does not offer. Firefox 153 keeps them for the codecs
 * that `setCodecPreferences` has left out, and Chromium then rejects the whole description.
 */
export function withoutOrphanedFeedback(sdp) {
  const kept = [];
  let payloadTypes = [];
  for (const line of linesOf(sdp)) {
    // The line is `m=KIND PORT PROTOCOL TYPE...`.
    if (isSectionStart(line)) payloadTypes = line.split(" ").slice(3);
    const payloadType = /^a=rtcp-fb:(\d+) /.exec(line)?.[1];
    if (payloadType === undefined || payloadTypes.includes(payloadType)) kept.push(line);
  }
  return textOf(kept);
}

/** Adds as many candidates as fit to a description that has none, beginning with the most useful. */
export function withCandidates(sdp, candidates) {
  const added = [];
  let length = sdp.length;
  for (const candidate of [...candidates].sort((one, other) => rank(one) - rank(other)).slice(0, CANDIDATES_MAX)) {
    const line = `a=${candidate}`;
    length += line.length + "\r\n".length;
    if (length <= SDP_LENGTH_MAX) added.push(line);
  }
  const lines = linesOf(sdp);
  const [, secondSection] = lines.flatMap((line, index) => (isSectionStart(line) ? [index] : []));
  lines.splice(secondSection, 0, ...added);
  return textOf(lines);
}

/** A relay's candidates are found last, but may be the only ones that work. TCP between browsers hardly ever does. */
function rank(candidate) {
  if (candidate.includes(" typ relay")) return 0;
  return candidate.includes(" tcptype ") ? 2 : 1;
}
