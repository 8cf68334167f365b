// The signed-in person. The credential is an HttpOnly cookie, which scripts cannot read.
import { here } from "./address";
import { get, post, ProblemError, whenForbidden, whenUnauthorized } from "./api";
import { forgetAllDrafts } from "./chat/drafts";
import { live } from "./live.svelte";
import { redirect } from "./redirect";
import { toasts } from "./toasts.svelte";
import type { Me, Role } from "./types";

const RANK: Record<Role, number> = { user: 0, operator: 1, admin: 2 };

class Session {
  me = $state<Me | null>(null);
  /** Whether the first request of `/me` has ended. */
  known = $state(false);
  /** The error if that request failed. */
  trouble = $state<string | null>(null);

  async load(): Promise<void> {
    try {
      this.#begin(await get<Me>("/me"));
      this.trouble = null;
    } catch (error) {
      if (!(error instanceof ProblemError && error.status === 401)) this.trouble = (error as Error).message;
    } finally {
      this.known = true;
    }
  }

  /** Follows a change of the role. An unchanged `me` must stay, or pages would repeat the request that was refused. */
  async checkRole(): Promise<void> {
    const me = await get<Me>("/me").catch(() => null);
    if (!me || !this.me || me.name !== this.me.name || me.role === this.me.role) return;
    const isDemoted = RANK[me.role] < RANK[this.me.role];
    this.me = me;
    // The open page has just been refused.
    if (isDemoted) void redirect(this.home);
    toasts.failed("Your role has changed", `you now have the role ${me.role}.`);
  }

  async login(credential: { code: string } | { key: string }): Promise<void> {
    this.#begin(await post<Me>("/login", credential));
    this.trouble = null;
    this.known = true;
  }

  async logout(): Promise<void> {
    await post("/logout");
    forgetAllDrafts();
    this.end();
  }

  end(): void {
    this.me = null;
    live.stop();
  }

  /** The address of a path of the node for people and programs elsewhere. */
  addressOf(path: string): string {
    const publicUrl = this.me?.public_url;
    return publicUrl === undefined ? here(path) : publicUrl + path;
  }

  /** Whether the role permits what at least `needed` may do. */
  may(needed: Role): boolean {
    return this.me !== null && RANK[this.me.role] >= RANK[needed];
  }

  /** Whether the person is an administrator, or owns all of these servers. */
  manages(servers: string[]): boolean {
    return this.may("admin") || servers.every((server) => this.me?.owns?.includes(server));
  }

  /** The route at which the role works. */
  get home(): string {
    return this.may("operator") ? "/console" : "/chat";
  }

  /** Whether the person may export the setup and make dry runs. */
  get plans(): boolean {
    return this.may("admin") || this.me?.plans === true;
  }

  get readsRecords(): boolean {
    return this.may("admin") || this.me?.audits === true;
  }

  /** Whether the person may open the pages of calls and clients. */
  get watchesCalls(): boolean {
    return this.may("operator") || this.readsRecords;
  }

  get readsRules(): boolean {
    return this.readsRecords || this.me?.owns !== undefined;
  }

  #begin(me: Me): void {
    this.me = me;
    live.start();
  }
}

/** The route at which a person allows a client to connect. */
export const CONSENT = "/consent";

/** The page that was open when the browser left it to sign in. */
export const askedFor = {
  keep(location: string, querystring?: string | null): void {
    if (location !== "/login") sessionStorage.setItem("asked-for", querystring ? `${location}?${querystring}` : location);
  },
  isConsent(): boolean {
    return sessionStorage.getItem("asked-for")?.startsWith(`${CONSENT}?`) === true;
  },
  take(): string | null {
    const location = sessionStorage.getItem("asked-for");
    sessionStorage.removeItem("asked-for");
    return location?.split("?")[0] === "/" ? null : location;
  },
};

export const session = new Session();
whenUnauthorized(() => session.end());
whenForbidden(() => void session.checkRole());
