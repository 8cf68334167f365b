// How a mark travels to its next node.
import { cubicInOut } from "svelte/easing";
import { prefersReducedMotion } from "svelte/motion";
import { crossfade } from "svelte/transition";

const TRAVEL_MS = 1_200;

const motion = { duration: () => (prefersReducedMotion.current ? 0 : TRAVEL_MS), easing: cubicInOut };
export const [send, receive] = crossfade(motion);
