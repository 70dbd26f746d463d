// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Scheduler;

namespace Swarm.Manager;

/// <summary>Checks whether a node is eligible for a task spec, ignoring its load.</summary>
internal static class NodeFit
{
    private const string ApplicationKey = "engine.labels." + ApplicationLabels.ServicePrefix;

    /// <summary>Determines whether a node satisfies all placement constraints. An invalid constraint never matches.</summary>
    public static bool Matches(TaskSpec? spec, Node node) => MeetsAll(spec, node, static (constraint, node) => constraint.Matches(node));

    /// <summary>
    /// Determines whether a task can stay on its node. Unlike <see cref="Matches"/>, treats a constraint as satisfied if the node hasn't
    /// reported the value yet.
    /// </summary>
    public static bool Allows(TaskSpec? spec, Node node) => MeetsAll(spec, node, static (constraint, node) => constraint.Allows(node));

    /// <summary>
    /// Determines whether an outdated in-process task should keep running until its node's application is upgraded. The node can't run the
    /// current spec until then, and would otherwise run nothing.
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
