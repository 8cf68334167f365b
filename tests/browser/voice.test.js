// Voice: Chromium's microphone plays a question that the node itself has spoken; its words become a message of the chat,
// and the answer is read out.
import assert from "node:assert/strict";
import { createReadStream, readFileSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { assertAccessibleInBothThemes, assertAccessibleOnAllScreens, assertNoComplaints, launch, loggedIn, screenshot, visit } from "./support/browser.js";
import { longTest } from "./support/long.js";
import { MODEL_KEY, ScriptedModel, calling } from "./support/model.js";
import { TroupeNode, eventually, servers, whyAbsent } from "./support/node.js";

const QUESTION = "What time is it in Tokyo?";
const SAMPLE_RATE_HZ = 24_000;
/** Three nodes check and load their models on one machine. */
const INSTALLED_WITHIN_MS = 300_000;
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

/** Shares a screen that shows this text. A headless browser has no screen of its own. */
async function shareScreen(page, text) {
  await page.evaluate((text) => {
    navigator.mediaDevices.getDisplayMedia = async () => {
      const canvas = Object.assign(document.createElement("canvas"), { width: 640, height: 120 });
      const context = canvas.getContext("2d");
      setInterval(() => {
        Object.assign(context, { fillStyle: "white" }).fillRect(0, 0, canvas.width, canvas.height);
        Object.assign(context, { fillStyle: "black", font: "32px sans-serif" }).fillText(text, 20, 70);
      }, 100);
      return canvas.captureStream();
    };
  }, text);
  await page.getByRole("button", { name: "Attach" }).click();
  await page.getByRole("button", { name: "Take a screenshot" }).click();
  await page.getByRole("button", { name: "Use screenshot" }).click();
}

describe("voice", { skip: whyAbsent("speech") }, () => {
  let node;
  let browser;

  before(async () => {
    node = await TroupeNode.startWithModels();
    await node.addServer("time", servers.time);
    const file = await recording(node);
    browser = await launch(FAKE_DEVICE, ANSWER_TO_PROMPTS, `--use-file-for-fake-audio-capture=${file}%noloop`, "--autoplay-policy=user-gesture-required");
  });
  after(async () => {
    await browser?.close();
    await node?.stop();
  });

  /**
   * The page has Safari's rule for sound: an element plays only if it was once started within a gesture. `globalThis.audio` is the element
   * that last spoke. It repeats until the test ends its loop, so that no answer ends before the test has seen it.
   */
  async function pageWithMicrophone(at = node, key = undefined) {
    const page = await loggedIn(browser, at, {}, key);
    await page.evaluate(() => {
      const SPEECH_SECONDS_MIN = 0.2;
      globalThis.audioElements = 0;
      globalThis.Audio = class extends Audio {
        #isAllowed = false;

        constructor(source) {
          super(source);
          globalThis.audioElements++;
          this.addEventListener("loadedmetadata", () => {
            this.loop = this.duration > SPEECH_SECONDS_MIN;
            globalThis.audio = this.loop ? this : null;
          });
        }

        play() {
          this.#isAllowed ||= ["click", "keydown", "pointerdown", "pointerup"].includes(globalThis.event?.type);
          return this.#isAllowed ? super.play() : Promise.reject(new DOMException("The request is not allowed by the user agent", "NotAllowedError"));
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
      await page.evaluate(() => (globalThis.audio.loop = false)); // each part of the answer loops anew
      return (await reading.count()) === 0;
    });
    await article.getByRole("button", { name: "Read aloud" }).click();
    await reading.getByRole("button", { name: "Pause", disabled: false }).waitFor();
    assert.equal(await page.evaluate(() => globalThis.audioElements), 1, "one element plays all answers");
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
    await eventually("the first sound", 60_000, () => page.evaluate(() => globalThis.audio?.currentTime > 0));
    await page.getByRole("button", { name: "Stop listening" }).click();
    await page.getByRole("button", { name: "Speak" }).waitFor();
    assertNoComplaints(page, "hands-free");
  });

  /** A mirror of the tests' models. It answers only after `release`, so that the test sees the progress. */
  async function startMirror(t) {
    const mirror = { requests: 0 };
    const released = new Promise((resolve) => (mirror.release = resolve));
    const server = createServer(async (request, response) => {
      mirror.requests++;
      await released;
      createReadStream(join(node.models, request.url)).pipe(response);
    });
    await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
    t.after(() => server.close());
    return Object.assign(mirror, { settings: { TROUPE_MODELS_MIRROR_URL: `http://127.0.0.1:${server.address().port}` } });
  }

  /** The tests have the library of ONNX Runtime, but not the archive that a node would download. */
  function linkRuntime(fresh) {
    const runtime = readdirSync(node.models).find((name) => name.startsWith("libonnxruntime"));
    symlinkSync(join(node.models, runtime), join(fresh.models, runtime));
  }

  longTest("on three new nodes, one click in the empty chat leads to a spoken answer and a search by meaning at each", async (t) => {
    const mirror = await startMirror(t);
    const nodes = [];
    t.after(() => Promise.all(nodes.map((member) => member.stop())));
    await TroupeNode.startCluster(nodes, mirror.settings);
    nodes.forEach(linkRuntime);
    // Each node has its own administrator, and documents are private.
    const { key } = nodes[1];
    const admin = await loggedIn(browser, nodes[1], { route: "/documents" }, key);
    const texts = { "garage.txt": "The mechanic repaired the brakes of our car.", "recipe.txt": "Stir flour, milk and two eggs." };
    await admin.getByRole("heading", { name: "Documents", level: 1 }).waitFor();
    await admin.locator("input[type=file]").setInputFiles(Object.entries(texts).map(([name, text]) => ({ name, mimeType: "text/plain", buffer: Buffer.from(text) })));
    for (const name of Object.keys(texts)) await admin.getByRole("row", { name }).getByText("ready").waitFor();
    // No word of the search is in a document.
    const search = "pancake batter";
    async function isFound({ base }) {
      const answer = await fetch(`${base}/api/v1/documents/search?q=${encodeURIComponent(search)}`, { headers: { authorization: `Bearer ${key}` } });
      return /two eggs/.test((await answer.json()).passages[0]?.text);
    }
    assert.equal(await isFound(nodes[1]), false);

    await visit(admin, "/chat");
    const install = admin.getByRole("button", { name: /^Install .* on 3 nodes/ });
    await install.waitFor();
    await assertAccessibleOnAllScreens(admin, "welcome-new-cluster");
    assert.equal(mirror.requests, 0, "nothing is downloaded unasked");
    await install.click();
    await admin.getByRole("progressbar", { name: "Download" }).waitFor();
    await assertAccessibleOnAllScreens(admin, "welcome-installing");
    mirror.release();
    await admin.getByText("Installed", { exact: true }).waitFor({ timeout: INSTALLED_WITHIN_MS });
    await admin.getByRole("button", { name: "Ask by voice" }).waitFor();
    await assertAccessibleOnAllScreens(admin, "welcome-installed");
    assertNoComplaints(admin, "the installation");
    await admin.close();

    for (const member of nodes) {
      const page = await pageWithMicrophone(member, key);
      await page.getByRole("button", { name: "Ask by voice" }).hover();
      await page.mouse.down();
      await page.locator("form bdi").getByText(/tokyo/i).waitFor();
      await screenshot(page, "welcome-listening");
      await page.mouse.up();
      await page.getByRole("article").getByText(/It is \d\d:\d\d in Tokyo/).waitFor();
      await eventually(`the first sound at ${member.name}`, 60_000, () => page.evaluate(() => globalThis.audio?.currentTime > 0));

      await eventually(`the vectors at ${member.name}`, 60_000, () => isFound(member));
      await visit(page, "/documents");
      await page.getByLabel("Search in all documents").fill(search);
      await page.getByRole("region", { name: "Found passages" }).getByRole("button").first().getByText(/two eggs/).waitFor();
      assertNoComplaints(page, `voice and search at ${member.name}`);
      await page.close();
    }
  });

  longTest("with the models on one of three nodes, the others hear, speak, read a picture and search by meaning", async (t) => {
    const nodes = [];
    t.after(() => Promise.all(nodes.map((member) => member.stop())));
    await TroupeNode.startCluster(nodes, {});
    for (const name of readdirSync(node.models)) symlinkSync(join(node.models, name), join(nodes[0].models, name));
    const picture = readFileSync(new URL("../../actors/assistant/multimodal/src/vision/pages/letter.png", import.meta.url));
    for (const member of nodes.slice(1)) {
      await eventually(`the models at ${member.name}`, 60_000, async () => {
        const { model, hearing, speaking, reading } = await member.get("/api/v1/status");
        return [model, hearing, speaking, reading].every(({ state }) => state === "ready");
      });
      const page = await pageWithMicrophone(member);
      await page.getByRole("button", { name: "Ask by voice" }).hover();
      assert.equal(await page.getByRole("button", { name: /^Install/ }).count(), 0);
      await page.mouse.down();
      await page.locator("form bdi").getByText(/tokyo/i).waitFor();
      await page.mouse.up();
      await page.getByRole("article").getByText(/It is \d\d:\d\d in Tokyo/).waitFor();
      await eventually(`the first sound at ${member.name}`, 60_000, () => page.evaluate(() => globalThis.audio?.currentTime > 0));

      await visit(page, "/documents");
      await page.getByRole("heading", { name: "Documents", level: 1 }).waitFor();
      const files = [
        { name: "letter.png", mimeType: "image/png", buffer: picture },
        { name: "recipe.txt", mimeType: "text/plain", buffer: Buffer.from("Stir flour, milk and two eggs.") },
      ];
      await page.locator("input[type=file]").setInputFiles(files);
      for (const { name } of files) await page.getByRole("row", { name }).getByText("ready").waitFor({ timeout: INSTALLED_WITHIN_MS });
      await eventually("all vectors", 60_000, async () => !(await member.get("/api/v1/documents/search?q=eggs")).is_incomplete);
      await page.getByLabel("Search in all documents").fill("pancake batter");
      await page.getByRole("region", { name: "Found passages" }).getByRole("button").first().getByText(/two eggs/).waitFor();

      await visit(page, "/console/actors");
      await page.getByRole("region", { name: "Node alpha" }).getByText(/models: .*hibari/).waitFor();
      assertNoComplaints(page, `the models of alpha at ${member.name}`);
      await page.close();
    }
  });

  test("the large microphone leads from a new node to a spoken answer", async (t) => {
    const mirror = await startMirror(t);
    const fresh = await TroupeNode.startWith(() => mirror.settings);
    t.after(() => fresh.stop());
    await fresh.addServer("time", servers.time);
    linkRuntime(fresh);

    const page = await pageWithMicrophone(fresh);
    await page.evaluate(() => void Object.defineProperty(navigator, "languages", { value: ["de"] }));
    await page.getByRole("button", { name: /^Install/ }).waitFor();
    await page.getByRole("button", { name: "Set up voice" }).click();
    await page.keyboard.press("Enter"); // the focus is at the installation
    await page.getByRole("progressbar", { name: "Download" }).waitFor();
    mirror.release();
    await page.getByRole("button", { name: "Ask by voice" }).hover();
    await page.mouse.down();
    await page.getByText(/only English.*whisper-base/).waitFor();
    await page.locator("form bdi").getByText(/tokyo/i).waitFor();
    await page.mouse.up();
    await assertAnswered(page);
    await eventually("the first sound", 30_000, () => page.evaluate(() => globalThis.audio?.currentTime > 0));
    await page.close();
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

  test("a text that the voices cannot speak is refused", async () => {
    const answer = await fetch(`${node.base}/v1/audio/speech`, {
      method: "POST",
      headers: { authorization: `Bearer ${node.key}`, "content-type": "application/json" },
      body: JSON.stringify({ model: "hibari", voice: "heart", input: "東京は今何時ですか。" }),
    });
    assert.match((await answer.json()).error.message, /speech\.url/);
  });

  describe("speech during a change", () => {
    const replies = [];
    let lastRequest;
    let model;
    let callTool;

    before(async () => {
      model = await ScriptedModel.start((messages) => {
        lastRequest = JSON.stringify(messages);
        return replies.shift() ?? { content: "Hello." };
      });
      await node.addServer("studio", servers.studio);
      await node.send("POST", "/api/v1/language-models", { url: model.url, api_key: MODEL_KEY });
      callTool = await node.mcp(node.key);
    });
    after(() => model?.stop());

    const deploysAndMails = (branch) => calling(["studio__deploy", { branch }], ["studio__send_mail", { to: "team@example.com", body: "Live" }]);
    const deploymentsOf = async (branch) => (await callTool("studio__list_deployments")).split(branch).length - 1;

    async function assertOnlyDeployed(branch) {
      assert.equal(await deploymentsOf(branch), 1);
      assert.doesNotMatch(await callTool("studio__list_recipients"), /team/);
      assert.match(lastRequest, new RegExp(`Deployed ${branch}.*not started, because the person spoke.*tokyo`, "i"));
    }

    test("in the chat, the change finishes, and the next answer is heard while it is written", async () => {
      const page = await pageWithMicrophone();
      async function speak() {
        await page.getByRole("button", { name: "Speak" }).hover();
        await page.mouse.down();
        await page.locator("form bdi").getByText(/tokyo/i).waitFor();
        await page.mouse.up();
      }
      let finishWriting;
      const end = new Promise((resolve) => (finishWriting = resolve));
      await shareScreen(page, "The stable branch is ready");
      replies.push(calling(["troupe__look_at_screen", {}]), deploysAndMails("stable"), { content: ["The branch is live. I have not sent the mail to the team ", end] });
      const asked = page.waitForRequest("**/v1/audio/speech");
      await speak();
      assert.match((await asked).postDataJSON().input, /^May I use deploy on studio with branch “stable”, and then use send mail/i);
      assert.match(lastRequest, /Your answer is read aloud.*stable branch is ready/);
      await page.getByRole("button", { name: "Approve" }).click();
      await eventually("the deployment", 30_000, () => deploymentsOf("stable"));
      await speak();
      await page.getByText("is sent when the running call has ended").waitFor();
      await page.evaluate(() => (globalThis.audio = null));
      await callTool("studio__finish_deployments");
      await eventually("the first sound", 30_000, () => page.evaluate(() => globalThis.audio?.currentTime > 0));
      finishWriting("yet.");
      await page.getByRole("article").getByText("the team yet.").waitFor();
      await assertOnlyDeployed("stable");
      assert.equal(await page.evaluate(() => globalThis.audioElements), 1, "one element plays all parts");
      assertNoComplaints(page, "speech during a change");
    });

    test("at /v1/realtime, the change finishes, and the conversation stays", async () => {
      const page = await loggedIn(browser, node);
      await page.evaluate(() => {
        globalThis.responses = [];
        globalThis.socket = new WebSocket(`ws://${location.host}/v1/realtime`);
        globalThis.socket.onmessage = ({ data }) => {
          const event = JSON.parse(data);
          if (event.type === "response.done") globalThis.responses.push(event.response);
        };
        return new Promise((resolve) => (globalThis.socket.onopen = () => resolve()));
      });
      const send = (event) => page.evaluate((text) => globalThis.socket.send(text), JSON.stringify(event));
      const response = (index) => eventually("a response", 60_000, () => page.evaluate((index) => globalThis.responses[index], index));
      async function say(text) {
        await send({ type: "conversation.item.create", item: { type: "message", role: "user", content: [{ type: "input_text", text }] } });
        await send({ type: "response.create", response: { output_modalities: ["text"] } });
      }
      replies.push(deploysAndMails("beta"));
      await say("Deploy it, and tell the team.");
      const first = await response(0);
      await say("yes");
      await eventually("the deployment", 30_000, () => deploymentsOf("beta"));
      await send({ type: "input_audio_buffer.append", audio: readFileSync(join(node.folder, "question.wav")).subarray(44).toString("base64") });
      assert.equal((await response(1)).status_details.reason, "turn_detected");
      await callTool("studio__finish_deployments");
      assert.equal((await response(2)).conversation_id, first.conversation_id);
      await assertOnlyDeployed("beta");
    });
  });
});
