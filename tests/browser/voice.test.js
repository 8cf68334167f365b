// Voice: Chromium's microphone plays a question that the node itself has spoken; its words become a message of the chat,
// and the answer is read out.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { assertAccessibleInBothThemes, assertNoComplaints, launch, loggedIn, screenshot } from "./support/browser.js";
import { TroupeNode, eventually, servers, whyAbsent } from "./support/node.js";

const QUESTION = "What time is it in Tokyo?";
const SAMPLE_RATE_HZ = 24_000;
const FAKE_DEVICE = "--use-fake-device-for-media-stream";
/** Allows the microphone, or refuses it with `=deny`. The headless shell has no permission for it. */
const ANSWER_TO_PROMPTS = "--use-fake-ui-for-media-stream";

/** What the microphone hears: the question, once, in silence. */
async function recording(node) {
  const answer = await fetch(`${node.base}/v1/audio/speech`, {
    method: "POST",
    headers: { authorization: `Bearer ${node.key}`, "content-type": "application/json" },
    body: JSON.stringify({ model: "hibari", voice: "heart", input: QUESTION, response_format: "pcm" }),
  });
  assert.equal(answer.status, 200, await answer.clone().text());
  const silence = (seconds) => Buffer.alloc(seconds * SAMPLE_RATE_HZ * 2);
  const sound = Buffer.concat([silence(0.5), Buffer.from(await answer.arrayBuffer()), silence(2)]);
  const header = Buffer.alloc(44);
  header.write("RIFF", 0);
  header.writeUInt32LE(36 + sound.length, 4);
  header.write("WAVEfmt ", 8);
  [16, 1 | (1 << 16), SAMPLE_RATE_HZ, SAMPLE_RATE_HZ * 2, 2 | (16 << 16)].forEach((word, index) => header.writeUInt32LE(word, 16 + 4 * index));
  header.write("data", 36);
  header.writeUInt32LE(sound.length, 40);
  const file = join(node.folder, "question.wav");
  writeFileSync(file, Buffer.concat([header, sound]));
  return file;
}

describe("voice", { skip: whyAbsent("speech") }, () => {
  let node;
  let browser;

  before(async () => {
    node = await TroupeNode.startWithModels();
    await node.addServer("time", servers.time);
    const file = await recording(node);
    browser = await launch(FAKE_DEVICE, ANSWER_TO_PROMPTS, `--use-file-for-fake-audio-capture=${file}%noloop`, "--autoplay-policy=no-user-gesture-required");
  });
  after(async () => {
    await browser?.close();
    await node?.stop();
  });

  /** Its audio repeats until the test ends the loop of `globalThis.audio`, so that no answer ends before the test has seen it. */
  async function pageWithMicrophone() {
    const page = await loggedIn(browser, node);
    await page.evaluate(() => {
      globalThis.Audio = class extends Audio {
        constructor(source) {
          super(source);
          this.loop = true;
          globalThis.audio = this;
        }
      };
    });
    return page;
  }

  async function assertAnswered(page) {
    const article = page.getByRole("article", { name: "Question and answer" });
    await article.getByText(/what time is it in tokyo/i).waitFor();
    await article.getByText(/^time · 1 call/).first().waitFor();
    return article;
  }

  test("push to talk sends the question when the button is released, and reads out the answer", async () => {
    const page = await pageWithMicrophone();
    const button = page.getByRole("button", { name: "Speak" });
    await button.hover();
    await page.mouse.down();
    await page.getByText(/tokyo/i).and(page.locator("bdi")).waitFor();
    await screenshot(page, "voice-listening");
    await assertAccessibleInBothThemes(page, "listening");
    await page.mouse.up();
    const article = await assertAnswered(page);

    const reading = article.getByRole("group", { name: "Reading aloud" });
    await reading.getByRole("button", { name: "Pause" }).click();
    await screenshot(page, "voice-reading");
    await assertAccessibleInBothThemes(page, "reading aloud");
    await reading.getByLabel("Speed").selectOption("2");
    assert.equal(await page.evaluate(() => globalThis.audio.playbackRate), 2);
    await reading.getByRole("button", { name: "Play" }).click();
    await eventually("the end of the answer", 60_000, async () => {
      await page.evaluate(() => (globalThis.audio.loop = false)); // each part of the answer has its own audio
      return (await reading.count()) === 0;
    });
    await article.getByRole("button", { name: "Read aloud" }).click();
    await reading.getByRole("button", { name: "Pause" }).waitFor();
    await button.press("Enter");
    await reading.waitFor({ state: "detached" }); // who speaks is not talked over
    await page.getByRole("button", { name: "Discard the recording" }).click();
    assertNoComplaints(page, "push to talk");
  });

  test("hands-free, a pause ends the question, and the page goes on listening", async () => {
    const page = await pageWithMicrophone();
    await page.getByRole("button", { name: "Voice settings" }).click();
    await page.getByLabel("Hands-free").check();
    await page.getByLabel("Voice for answers").selectOption("bf_emma");
    await screenshot(page, "voice-settings");
    await assertAccessibleInBothThemes(page, "voice settings");
    await page.keyboard.press("Escape");
    const spoken = page.waitForRequest("**/v1/audio/speech");
    await page.getByRole("button", { name: "Speak" }).click();
    await assertAnswered(page);
    const { model, voice } = (await spoken).postDataJSON();
    assert.deepEqual({ model, voice }, { model: "kokoro", voice: "bf_emma" });
    await page.getByRole("button", { name: "Stop listening" }).click();
    await page.getByRole("button", { name: "Speak" }).waitFor();
    assertNoComplaints(page, "hands-free");
  });

  test("without permission for the microphone, the page explains how to allow it", async (t) => {
    const refusing = await launch(FAKE_DEVICE, `${ANSWER_TO_PROMPTS}=deny`);
    t.after(() => refusing.close());
    const page = await loggedIn(refusing, node);
    await page.getByRole("button", { name: "Speak" }).click();
    await page.getByText(/Allow the microphone in the site settings/).waitFor();
    await screenshot(page, "voice-denied");
    await assertAccessibleInBothThemes(page, "no microphone");
  });
});
