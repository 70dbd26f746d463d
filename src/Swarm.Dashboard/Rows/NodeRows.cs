// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Dashboard.Contract;

namespace Swarm.Dashboard.Rows;

/// <summary>Builds node rows.</summary>
internal static class NodeRows
{
    private const double NanoCpus = 1_000_000_000;

    /// <summary>Creates the row for a node.</summary>
    /// <param name="manager">The node's manager status, or null if it is not a Raft member.</param>
    /// <param name="isCutOff">
    /// True if the reporting manager cannot reach any other manager, in which case its own network may be at fault.
    /// </param>
    public static NodeRow Create(Node node, ManagerStatus? manager, bool isCutOff = false)
    {
        bool isUnreachable = manager?.Reachability == RaftMemberStatus.Types.Reachability.Unreachable;

        // A node gets the manager role before it joins Raft. Show it as a manager only once it can vote.
        bool isMember = manager is not null && (manager.Leader || manager.Reachability != RaftMemberStatus.Types.Reachability.Unknown);
        NodeRole role = isMember ? node.Role : NodeRole.Worker;
        NodeStatus status = node.Status ?? new NodeStatus();
        NodeSpec spec = node.Spec ?? new NodeSpec();
        NodeDescription description = node.Description ?? new NodeDescription();
        return new NodeRow(
            node.Id,
            NameOf(node),
            RoleOf(role),
            RowText.Of(isUnreachable && isCutOff ? NodeStatus.Types.State.Unknown : status.State),
            RowText.Of(spec.Availability)
        )
        {
            NextRole = spec.DesiredRole == role ? null : RoleOf(spec.DesiredRole),
            IsLeader = manager is { Leader: true },
            IsUnreachable = isUnreachable,
            IsSilent = status.GetReason() == StatusReason.HeartbeatTimeout,
            DrainDeadline = node.IsDraining() ? DrainRules.FindStart(spec) + DrainRules.FindDeadline(spec) : null,
            Address = RowText.OrNull(status.Addr),
            Cpus = (description.Resources?.NanoCpus ?? 0) / NanoCpus,
            MemoryBytes = description.Resources?.MemoryBytes ?? 0,
            Platform = description.Platform is { Os.Length: > 0 } platform ? $"{platform.Os}/{platform.Architecture}" : null,
            Version = RowText.OrNull(DescribeVersion(node)),
            Problem = RowText.Message(
                status.State == NodeStatus.Types.State.Ready ? node.GetProblem() : StatusText.WithoutTags(status.Message)
            ),
            Labels = RowText.OrNull(DescribeLabels(DrainRules.WithDeadline(spec, null, null).Annotations)),
        };
    }

    // A node run by Docker Engine itself reports only the engine version.
    private static string DescribeVersion(Node node) =>
        string.Join(
            ", ",
            new[]
            {
                node.GetVersion(),
                node.Description?.Engine is { EngineVersion.Length: > 0 } engine ? $"Docker {engine.EngineVersion}" : "",
            }.Where(static v => v.Length > 0)
        );

    /// <summary>Gets a node's name, falling back to its hostname and then its ID.</summary>
    public static string NameOf(Node node)
    {
        if (node.Spec?.Annotations is { Name.Length: > 0 } own)
        {
            return own.Name;
        }

        if (node.Description is { Hostname.Length: > 0 } host)
        {
            return host.Hostname;
        }

        return node.Id;
    }

    private static string DescribeLabels(Annotations? annotations) =>
        annotations is null
            ? ""
            : string.Join(
                ", ",
                annotations
                    .Labels.OrderBy(static l => l.Key, StringComparer.Ordinal)
                    .Select(static l => l.Value.Length > 0 ? $"{l.Key}={l.Value}" : l.Key)
            );

    private static string RoleOf(NodeRole role) => role == NodeRole.Manager ? "manager" : "worker";
}
