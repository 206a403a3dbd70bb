// The program of a campaign's threads.
import { workForCampaign } from "./work.ts";

workForCampaign(new Map());
