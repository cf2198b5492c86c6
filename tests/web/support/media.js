// Pictures and sounds for the tests, the screenshots and the benchmark.

/** Runs in the page. Returns the data URL of a `landscape`. */
export function drawLandscape([seed, width, height]) {
  const context = Object.assign(document.createElement("canvas"), { width, height }).getContext("2d");
  for (let hill = 0; hill < 6; hill++) {
    for (let x = 0; x < width; x++) {
      const wave = (count) => Math.sin((count * x) / width + seed * count + hill * 2) / count;
      context.fillStyle = `hsl(${seed * 47 + hill * 9} 45% ${82 - hill * 12}%)`;
      context.fillRect(x, hill && height * (0.2 + hill * 0.13 + (wave(5) + wave(13) + wave(31)) / 4), 1, height);
    }
  }
  const pixels = context.getImageData(0, 0, width, height);
  // A linear congruential generator, because `Math.random` has no seed.
  let grain = seed;
  for (let at = 1; at < pixels.data.length; at += 4) {
    grain = Math.imul(grain, 1664525) + 1013904223;
    pixels.data[at] += grain >>> 28;
  }
  context.putImageData(pixels, 0, 0);
  return context.canvas.toDataURL("image/jpeg", 0.85);
}

/** A JPEG of hills with grain, which is about as large as a photo. Each `seed` gives another. `page` draws it. */
export async function landscape(page, seed, width, height) {
  return Buffer.from((await page.evaluate(drawLandscape, [seed, width, height])).split(",")[1], "base64");
}

/** A WebM of about two seconds that shows a `landscape`. Like many recordings, it does not state its length. */
export async function clip(page, seed, width, height) {
  const record = async (jpeg) => {
    const picture = await createImageBitmap(new Blob([new Uint8Array(jpeg)]));
    const canvas = Object.assign(document.createElement("canvas"), { width: picture.width, height: picture.height });
    const context = canvas.getContext("2d");
    const recorder = new MediaRecorder(canvas.captureStream(), { mimeType: "video/webm;codecs=vp8" });
    const parts = [];
    recorder.ondataavailable = ({ data }) => parts.push(data);
    const timer = setInterval(() => context.drawImage(picture, 0, 0), 100);
    recorder.start(500);
    while (parts.length < 4) await new Promise((resolve) => recorder.addEventListener("dataavailable", resolve));
    recorder.stop();
    await new Promise((resolve) => (recorder.onstop = resolve));
    clearInterval(timer);
    return Array.from(new Uint8Array(await new Blob(parts).arrayBuffer()));
  };
  return Buffer.from(await page.evaluate(record, Array.from(await landscape(page, seed, width, height))));
}

/** Gives a scripted user, or a room of theirs, a picture. */
export async function setPicture(page, user, seed, conversation = 0) {
  await user.write("set_picture", { conversation, jpeg: (await landscape(page, seed, 128, 128)).toString("base64") });
}

/** Sends `count` photos in one message. */
export async function sendPhotos(page, user, conversation, text, count, seed = 0) {
  const files = [];
  for (let at = 0; at < count; at++) {
    const [width, height] = at % 3 === 1 ? [480, 640] : [640, 480];
    const jpeg = await landscape(page, seed + at, width, height);
    const [{ content }, { content: preview }] = [await user.upload(jpeg), await user.upload(jpeg)];
    files.push({ name: `IMG_${2040 + at}.jpg`, media_type: "image/jpeg", content, preview, width, height });
  }
  return user.write("send", { conversation, text, files });
}

/** A silent MP3: frames of 24 ms at 320 kbit/s and 48 kHz. */
export function silence(seconds) {
  const frame = Buffer.concat([Buffer.from([0xff, 0xfb, 0xe4, 0x00])], 960);
  return Buffer.alloc(Math.round(seconds / 0.024) * frame.length, frame);
}
