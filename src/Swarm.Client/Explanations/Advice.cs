// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;

namespace Swarm.Client;

/// <summary>Suggests fixes for common task problems.</summary>
internal static class Advice
{
    private const string LoadImage = "send it to the nodes with \"docker save IMAGE | swarmctl image load\" (in C#: Images.LoadAsync)";

    /// <summary>Gets advice for a task that no node can run.</summary>
    /// <param name="obstacles">Why each node was rejected. The most common reason determines the advice.</param>
    /// <param name="missed">The constraints that the closest matching node fails.</param>
    /// <returns>The advice, or an empty string if there is none.</returns>
    public static string For(IReadOnlyCollection<IneligibleNode> obstacles, string[] missed)
    {
        // A node that has not reported its description takes priority, because it may yet meet all constraints.
        PlacementReason? reason = obstacles.Any(static o => o.Reason == PlacementReason.NodeNotDescribed)
            ? PlacementReason.NodeNotDescribed
            : obstacles.GroupBy(static o => o.Reason).MaxBy(static g => g.Count())?.Key;

        if (reason != PlacementReason.ConstraintNotMet)
        {
            return For(reason);
        }

        if (!obstacles.Any(static o => o.IsOnlyUnavailable) && missed.All(static c => NodeCapabilities.DescribeUnmet(c) is not null))
        {
            return missed.Length == 0
                ? "Add an unreserved node, or use the reserved ones with --on-reserved-nodes (in C#: OnReservedNodes)"
                : "Set up a node as described, or remove the setting from the service";
        }

        // Prefer bringing an unavailable node back: it often holds the service's data, which other nodes would lack.
        return obstacles.FirstOrDefault(static o => o.IsOnlyUnavailable) is { } away
            ? $"Bring {away.Node} back: it meets the constraints, and may hold data that the other nodes lack"
            : string.Join(". ", missed.Where(static c => NodeCapabilities.DescribeUnmet(c) is null).Select(ForConstraint).Distinct())
                + ", or change the constraints";
    }

    private static string For(PlacementReason? reason) =>
        reason switch
        {
            PlacementReason.InsufficientResources => "Add a node with more free resources, or lower the service's reservations",
            PlacementReason.NodeNotReady => "Start the nodes that are DOWN, free a full disk, or activate a node with "
                + "\"swarmctl node activate NODE\" (in C#: Nodes.UpdateAsync)",
            PlacementReason.NodeNotDescribed =>
                "Wait for the node to report its capabilities. If this takes more than a minute, check that its container engine is "
                    + "responding",
            PlacementReason.MissingPlugin => "Use nodes that have this runtime or driver, or change the service",
            PlacementReason.UnsupportedPlatform => "Use an image built for the nodes' platform, or add a node that the image supports",
            PlacementReason.HostPortInUse => "Publish another port, or add a node: only one task per node can use this port",
            PlacementReason.MaxReplicasReached => "Add a node, or allow more tasks with --replicas-max-per-node "
                + "(in C#: MaxReplicasPerNode)",
            PlacementReason.NetworkNotReachable => "Run all tasks on this network on the same kind of node",
            _ => "",
        };

    // Keys are case-insensitive, as in the scheduler.
    private static string ForConstraint(string text)
    {
        if (!PlacementConstraint.TryParse(text, out PlacementConstraint? constraint, out _))
        {
            return $"Fix the constraint {text}";
        }

        string key = constraint.Key.ToLowerInvariant();
        bool needsManager = string.Equals(constraint.Value, "manager", StringComparison.OrdinalIgnoreCase) == constraint.IsEqual;
        return key switch
        {
            "node.role" when needsManager => "Promote a node with \"swarmctl node promote NODE\" (in C#: Nodes.UpdateAsync)",
            "node.role" => "Add a worker to the cluster, demote a manager with \"swarmctl node demote NODE\" (in C#: Nodes.UpdateAsync)",
            "node.id" or "node.hostname" or "node.ip" or "node.platform.os" or "node.platform.arch" =>
                $"Add a node that meets {constraint} to the cluster",
            _ when key.StartsWith("node.labels.", StringComparison.Ordinal) => constraint.IsEqual
                ? "Add the missing label to a node with \"swarmctl node update NODE --label-add KEY=VALUE\" (in C#: Nodes.UpdateAsync)"
                : "Remove the label from a node with \"swarmctl node update NODE --label-rm KEY\" (in C#: Nodes.UpdateAsync)",
            _ when key.StartsWith("engine.labels.", StringComparison.Ordinal) =>
                $"Change a container engine's labels so that its node meets {constraint}",
            _ => $"Fix the constraint key {constraint.Key}, which no node has",
        };
    }

    /// <summary>Gets advice for a slot whose tasks are failing.</summary>
    /// <returns>
    /// The advice, or an empty string if the task did not start for another reason. It then has no logs, and its error says why.
    /// </returns>
    public static string ForFailure(ClusterTask task) =>
        task.Status.GetReason() switch
        {
            StatusReason.ImageDenied =>
                "Check the image name. If it is correct, run \"docker login\" and send the credentials to the nodes with \"swarmctl "
                    + $"service update {task.ServiceAnnotations?.Name ?? "SERVICE"} --with-registry-auth\" (in C#: ContainerBuilder.Registry)",
            StatusReason.ImageMissing => $"Push the image to a registry that the nodes can reach, or {LoadImage}",
            StatusReason.ImageNotFound => $"Check the image name and tag. If they are correct, push the image, or {LoadImage}",
            StatusReason.CommandNotFound => "Check the service's command, and pass the program and each argument as separate strings",
            _ => HasStarted(task) ? $"Check the task's output with \"swarmctl task logs {task.Id}\" (in C#: Logs.ReadAsync)" : "",
        };

    // These runtimes report a container or process once started. Others may never report one.
    private static bool HasStarted(ClusterTask task) =>
        task.ObservedState() != TaskState.Rejected
        && task.Status.GetReason() != StatusReason.ContainerNotStarted
        && (
            task.Status?.Container is not null
            || RuntimeNames.Get(task.Spec) is not (RuntimeNames.Docker or RuntimeNames.Process or RuntimeNames.InProcess)
        );
}
