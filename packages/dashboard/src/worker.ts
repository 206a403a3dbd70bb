import { RaftNode } from "@quorate/core";
import { parseScenario, play, World } from "@quorate/sim";

postMessage([RaftNode.name, parseScenario.name, play.name, World.name]);
