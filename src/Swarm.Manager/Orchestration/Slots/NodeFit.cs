// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Scheduler;

namespace Swarm.Manager;

/// <summary>Checks whether a spec allows a node, without regard to the load of the node.</summary>
internal static class NodeFit
{
    private const string ApplicationKey = "engine.labels." + ApplicationLabels.ServicePrefix;

    /// <summary>Whether the node meets all placement constraints. No node meets an invalid constraint.</summary>
    public static bool Matches(TaskSpec? spec, Node node) => MeetsAll(spec, node, static (constraint, node) => constraint.Matches(node));

    /// <summary>
    /// Whether a task can stay on its node. In contrast to <see cref="Matches"/>, a constraint is met while the node has not reported the value.
    /// </summary>
    public static bool Allows(TaskSpec? spec, Node node) => MeetsAll(spec, node, static (constraint, node) => constraint.Allows(node));

    /// <summary>
    /// Whether a task of an earlier spec stays on its node until the application of the node is updated. The code of the task is part of
    /// this program. So the node cannot run the current spec yet, and without this rule it would run nothing.
    /// </summary>
    public static bool WaitsForApplication(ClusterTask task, TaskSpec? current, Node node) =>
        LacksOnlyApplication(current, node) && Allows(task.Spec, node);

    private static bool MeetsAll(TaskSpec? spec, Node node, Func<ConstraintExpression, Node, bool> isMet)
    {
        if (ReservedNodes.Excludes(node, spec))
        {
            return false;
        }

        if (spec?.Placement is not { } placement)
        {
            return true;
        }

        foreach (string text in placement.Constraints)
        {
            if (!ConstraintExpression.TryParse(text, out ConstraintExpression? constraint, out _) || !isMet(constraint, node))
            {
                return false;
            }
        }

        return true;
    }

    private static bool LacksOnlyApplication(TaskSpec? spec, Node node)
    {
        if (spec?.Placement is not { } placement)
        {
            return false;
        }

        bool lacksApplication = false;
        foreach (string text in placement.Constraints)
        {
            if (!ConstraintExpression.TryParse(text, out ConstraintExpression? constraint, out _))
            {
                return false;
            }

            if (!constraint.Matches(node))
            {
                if (!constraint.Key.StartsWith(ApplicationKey, StringComparison.OrdinalIgnoreCase))
                {
                    return false;
                }

                lacksApplication = true;
            }
        }

        return lacksApplication;
    }
}
