import { type Command, Option } from "commander";
import { parseAddress } from "@quorate/node";
import type { Done } from "../shell/exit-status.ts";
import { dashboardHelp } from "../shell/help.ts";
import { checked } from "../shell/options.ts";
import { type ShowOptions, showPage, writePage } from "./show.ts";

/** Adds the command that serves the dashboard without a group, or writes its files. */
export function addDashboard(program: Command, done: Done): void {
  program
    .command("dashboard")
    .description("show simulated groups, stories and recorded runs in a browser")
    .option(
      "--http <host:port>",
      "where to serve the page (default: 127.0.0.1 and a free port)",
      checked(parseAddress),
    )
    .option("--open", "also open the page in a browser", false)
    .addOption(
      new Option(
        "--out <dir>",
        "write the page as static files into this empty directory, instead of serving it",
      ).conflicts(["http", "open"]),
    )
    .addHelpText("after", dashboardHelp)
    .action(async ({ out, ...showing }: ShowOptions & { readonly out?: string }) =>
      done(await (out === undefined ? showPage(showing) : writePage(out))),
    );
}
