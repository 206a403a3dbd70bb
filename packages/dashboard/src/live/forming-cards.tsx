import type { NodeId } from "@quorate/core";
import type { FormingGroup, ShownInstance } from "@quorate/runtime";
import type { VNode } from "preact";
import { counted, sentence } from "./calls/words.ts";
import { type Zone, zonesOf } from "./forming.ts";

interface Props {
  readonly group: FormingGroup;
  readonly leader: NodeId | undefined;
  readonly selected: NodeId | undefined;
  readonly onSelect: (id: NodeId) => void;
}

/** What the next loss would cost, and beside it all instances by zone. */
export function FormingCards(props: Props): VNode {
  const zones = zonesOf(props.group);
  const hasZones = zones.some(({ zone }) => zone !== "");
  return (
    <div class="split scene">
      <Loss {...props.group} />
      <section class="card" aria-label="Instances">
        <h2>Instances</h2>
        <div class="zones">
          {zones.map((zone) => (
            <ZoneBox key={zone.zone} {...props} zone={zone} hasTitle={hasZones} />
          ))}
        </div>
      </section>
    </div>
  );
}

function Loss({ loss, arbiter, backup }: FormingGroup): VNode {
  return (
    <section class="card loss" aria-label="The next loss">
      <h2>The next loss</h2>
      {loss === undefined ? (
        <p class="muted">Not known while no leader says how the instances are.</p>
      ) : (
        <>
          <dl>
            <div>
              <dt>voters that may fail</dt>
              <dd class={loss.spareCount > 0 ? "good" : "warning"}>
                {Math.max(0, loss.spareCount)}
              </dd>
            </div>
            <div>
              <dt>learners ready</dt>
              <dd>{loss.ready.length}</dd>
            </div>
          </dl>
          {loss.sentences.map((text) => (
            <p>{text}</p>
          ))}
        </>
      )}
      {arbiter !== undefined && <p>Arbiter: {arbiter}.</p>}
      {backup !== undefined && <p class="backup">Last backup: {backup}.</p>}
    </section>
  );
}

function ZoneBox(props: Props & { readonly zone: Zone; readonly hasTitle: boolean }): VNode {
  const { zone, instances } = props.zone;
  const { loss } = props.group;
  const isFatal = loss !== undefined && loss.spareCount > 0 && loss.fatalZones.includes(zone);
  const voterCount = instances.filter(({ isVoter }) => isVoter).length;
  return (
    <div class={zone === "" ? "zone unnamed" : "zone"}>
      {props.hasTitle && (
        <div class="row">
          <h3>{zone === "" ? "No zone named" : <bdi>{zone}</bdi>}</h3>
          <small class="muted">{counted(voterCount, "voter")}</small>
          {isFatal && <span class="badge warning">must not fail</span>}
        </div>
      )}
      <ul>
        {instances.map((instance) => (
          <Tile key={instance.id} {...props} instance={instance} />
        ))}
      </ul>
    </div>
  );
}

/** The colour of each state. */
export const stateTones: Readonly<Record<NonNullable<ShownInstance["state"]>, string>> = {
  leaving: "muted",
  "catching up": "muted",
  silent: "warning",
  stranded: "error",
};

function Tile(props: Props & { readonly instance: ShownInstance }): VNode {
  const { id, host, name = host, isVoter, state, waitsFor } = props.instance;
  const role = id === props.leader ? "★ leader" : isVoter ? "voter" : "learner";
  return (
    <li>
      <button
        type="button"
        class={`tile ${isVoter ? "voter" : ""} ${state === undefined ? "" : "unsettled"}`}
        data-node={id}
        aria-pressed={id === props.selected}
        title={waitsFor === undefined ? name : `${name}\n${sentence(waitsFor)}`}
        onClick={() => props.onSelect(id)}
      >
        <span>
          <b>n{id}</b> {role}
        </span>{" "}
        {state === undefined ? (
          <small class="muted host">
            <bdi>{name || "–"}</bdi>
          </small>
        ) : (
          <small class={`state ${stateTones[state]}`}>{state}</small>
        )}
      </button>
    </li>
  );
}
