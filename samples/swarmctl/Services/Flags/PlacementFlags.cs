// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Flags that control task placement.</summary>
internal sealed class PlacementFlags
{
    private const string ReservationKey = "engine.labels.swarm.ext.v1.reserved";

    private readonly Option<string?> _reserved = Flag.Text(
        "--on-reserved-nodes",
        "Run only on nodes reserved under this name (empty for unreserved nodes)",
        "name"
    );

    private readonly Option<PlacementPreference[]> _preference = Flag.Many<PlacementPreference>(
        "--placement-pref",
        "Spread tasks evenly over the values of a label, such as spread=node.labels.zone; repeat the flag to spread within each value",
        "preference",
        static text => [SpecParser.ParsePreference(text)]
    );

    private readonly Option<PlacementPreference[]> _addedPreference = Flag.Many<PlacementPreference>(
        "--placement-pref-add",
        "Add a placement preference after the existing ones",
        "preference",
        static text => [SpecParser.ParsePreference(text)]
    );

    private readonly Option<PlacementPreference[]> _removedPreference = Flag.Many<PlacementPreference>(
        "--placement-pref-rm",
        "Remove a placement preference",
        "preference",
        static text => [SpecParser.ParsePreference(text)]
    );

    private readonly Option<ulong?> _maxPerNode = Flag.Number(
        "--replicas-max-per-node",
        "Maximum number of replicas per node (0 for no limit)"
    );

    private readonly Option<string?> _strategy = Flag.OneOf(
        "--placement-strategy",
        "Placement strategy: spread (default) uses all nodes evenly; binpack fills one node at a time",
        "spread",
        "binpack"
    );

    private readonly Option<string?> _rebalance = Flag.OneOf(
        "--rebalance",
        "Whether 'service rebalance' may move running tasks: auto (default, unless they use node-local files), never or always",
        "auto",
        "never",
        "always"
    );

    /// <summary>Gets the flags for constraints.</summary>
    public EditFlags Constraint { get; } =
        new(
            // Splitting on commas is safe because constraint keys and values can't contain them.
            static (name, description) => Flag.List(name, description + ", such as node.role==worker", "expression"),
            "--constraint",
            "placement constraints",
            static expression => expression,
            "expression"
        );

    /// <summary>Gets the update-only flags that add or remove individual values.</summary>
    public IEnumerable<Option> Edits => [.. Constraint.Edits, _addedPreference, _removedPreference];

    /// <summary>Gets the flags that <c>create</c> and <c>update</c> share.</summary>
    public IEnumerable<Symbol> All => [Constraint.Replace, _preference, _maxPerNode, _strategy, _rebalance, _reserved];

    /// <summary>Applies the placement flags to a task spec.</summary>
    /// <param name="result">The parsed command line.</param>
    public void Apply(ParseResult result, TaskSpec spec)
    {
        if (result.IsSet(Constraint.Replace) || Constraint.Edits.Any(result.IsSet))
        {
            RepeatedField<string> constraints = (spec.Placement ??= new Placement()).Constraints;
            foreach (string removed in result.GetValue(Constraint.Remove) ?? [])
            {
                string existing = constraints.Count > 0 ? string.Join(", ", constraints) : "none";
                Cli.Require(constraints.Contains(removed), $"the service has no constraint '{removed}'. Current constraints: {existing}");
            }

            // Replacing the constraints must not move the tasks off their reserved nodes.
            string? reservation = constraints.Except(result.GetValue(Constraint.Remove) ?? []).FirstOrDefault(IsReservation);
            Constraint.Apply(result, constraints);
            if (reservation is not null && !constraints.Any(IsReservation))
            {
                constraints.Add(reservation);
            }
        }

        if (result.GetValue(_reserved) is { } name)
        {
            new ServiceBuilder(new ServiceSpec { Task = spec }).OnReservedNodes(name.Length > 0 ? name : null);
        }

        if (result.IsSet(_preference))
        {
            SpecFlags.Replace(
                (spec.Placement ??= new Placement()).Preferences,
                result.GetValue(_preference)!.Select(static p => p.Clone())
            );
        }

        if (result.IsSet(_addedPreference) || result.IsSet(_removedPreference))
        {
            RepeatedField<PlacementPreference> preferences = (spec.Placement ??= new Placement()).Preferences;
            SpecFlags.Edit(preferences, result.GetValue(_removedPreference), result.GetValue(_addedPreference), static p => p);
        }

        if (result.GetValue(_maxPerNode) is { } max)
        {
            (spec.Placement ??= new Placement()).MaxReplicas = max;
        }
    }

    /// <summary>Applies the flags that are stored as service labels.</summary>
    public void ApplyLabels(ParseResult result, ServiceBuilder service)
    {
        if (result.GetValue(_strategy) is { } strategy)
        {
            service.BinPack(strategy == "binpack");
        }

        if (result.GetValue(_rebalance) is { } rebalance)
        {
            service.Rebalance(rebalance == "auto" ? null : rebalance == "always");
        }
    }

    private static bool IsReservation(string constraint) => constraint.StartsWith(ReservationKey, StringComparison.Ordinal);
}
