// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>The schema for a service's <c>deploy</c> section.</summary>
internal static class DeployShape
{
    private static readonly Shape _update = Shapes.Keys(
        new()
        {
            ["parallelism"] = Shapes.Number,
            ["delay"] = Shapes.Duration,
            ["failure_action"] = Shapes.OneOf("pause", "continue", "rollback"),
            ["monitor"] = Shapes.Duration,
            ["max_failure_ratio"] = Shapes.Value(SpecParser.ParseRatio),
            ["order"] = Shapes.OneOf("stop-first", "start-first"),
        }
    );

    private static readonly Shape _resources = Shapes.Keys(
        new()
        {
            ["limits"] = Shapes.Keys(
                new()
                {
                    ["cpus"] = Shapes.Value(SpecParser.ParseCpus),
                    ["memory"] = Shapes.Bytes,
                    ["pids"] = Shapes.Value(ComposeText.ParseSigned),
                }
            ),
            ["reservations"] = Shapes.Keys(
                new()
                {
                    ["cpus"] = Shapes.Value(SpecParser.ParseCpus),
                    ["memory"] = Shapes.Bytes,
                    ["generic_resources"] = Shapes.List(
                        Shapes.Keys(
                            new() { ["discrete_resource_spec"] = Shapes.Keys(new() { ["kind"] = Shapes.Text, ["value"] = Shapes.Number }) }
                        )
                    ),
                    ["devices"] = Shapes.Ignored("declare the devices as node resources, and use generic_resources"),
                }
            ),
        }
    );

    private static readonly Shape _restart = Shapes.Keys(
        new()
        {
            ["condition"] = Shapes.OneOf("none", "on-failure", "any"),
            ["delay"] = Shapes.Duration,
            ["max_attempts"] = Shapes.Number,
            ["window"] = Shapes.Duration,
        }
    );

    private static readonly Shape _placement = Shapes.Keys(
        new()
        {
            ["constraints"] = Shapes.Strings,
            ["preferences"] = Shapes.List(Shapes.Keys(new() { ["spread"] = CheckSpread })),
            ["max_replicas_per_node"] = Shapes.Number,
        }
    );

    /// <summary>The shape of the whole section.</summary>
    public static readonly Shape Section = Shapes.Keys(
        new()
        {
            ["mode"] = Shapes.OneOf("replicated", "global", "replicated-job", "global-job"),
            ["replicas"] = Shapes.Number,
            ["endpoint_mode"] = Shapes.OneOf("vip", "dnsrr"),
            ["labels"] = Shapes.Labels,
            ["update_config"] = _update,
            ["rollback_config"] = _update,
            ["resources"] = _resources,
            ["restart_policy"] = _restart,
            ["placement"] = _placement,
        }
    );

    // As in Docker, the scheduler honors only label-based preferences.
    private static ComposeNode CheckSpread(ComposeNode node, ComposeScope scope)
    {
        ComposeScalar attribute = Shapes.RequireScalar(node);
        if (
            !scope.Keeps(attribute)
            && !attribute.Text.StartsWith("node.labels.", StringComparison.OrdinalIgnoreCase)
            && !attribute.Text.StartsWith("engine.labels.", StringComparison.OrdinalIgnoreCase)
        )
        {
            scope.Warn(node.At, "this preference has no effect: only labels are supported, such as node.labels.zone");
        }

        return node;
    }
}
