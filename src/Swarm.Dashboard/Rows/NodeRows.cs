// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Dashboard.Contract;

namespace Swarm.Dashboard.Rows;

/// <summary>Creates the rows of nodes. Pure.</summary>
internal static class NodeRows
{
    private const double NanoCpus = 1_000_000_000;

    /// <summary>Creates a row.</summary>
    /// <param name="manager">Its state as a manager. Null if it does not take part in the group of the managers.</param>
    /// <param name="isCutOff">True if the manager that reports the state reaches no other manager. The fault can be its own network.</param>
    public static NodeRow Create(Node node, ManagerStatus? manager, bool isCutOff = false)
    {
        bool isUnreachable = manager is { Reachability: RaftMemberStatus.Types.Reachability.Unreachable };

        // A node gets the role before it joins the other managers. It is a manager when it can vote.
        NodeRole role = manager is null or { Leader: false, Reachability: RaftMemberStatus.Types.Reachability.Unknown }
            ? NodeRole.Worker
            : node.Role;
        NodeStatus status = node.Status ?? new NodeStatus();
        NodeSpec spec = node.Spec ?? new NodeSpec();
        NodeDescription description = node.Description ?? new NodeDescription();
        return new NodeRow(
            node.Id,
            NameOf(node),
            RoleOf(role),
            Texts.Of(isUnreachable && isCutOff ? NodeStatus.Types.State.Unknown : status.State),
            Texts.Of(spec.Availability)
        )
        {
            NextRole = spec.DesiredRole == role ? null : RoleOf(spec.DesiredRole),
            IsLeader = manager is { Leader: true },
            IsUnreachable = isUnreachable,
            IsSilent = status.GetReason() == StatusReason.NodeSilent,
            DrainDeadline = node.IsDraining() ? DrainDeadline.FindStart(spec) + DrainDeadline.Find(spec) : null,
            Address = Texts.OrNull(status.Addr),
            Cpus = (description.Resources?.NanoCpus ?? 0) / NanoCpus,
            MemoryBytes = description.Resources?.MemoryBytes ?? 0,
            Platform = description.Platform is { Os.Length: > 0 } platform ? $"{platform.Os}/{platform.Architecture}" : null,
            Version = Texts.OrNull(DescribeVersion(node)),
            Problem = Texts.OrNull(
                status.State == NodeStatus.Types.State.Ready ? node.GetProblem() : StatusText.WithoutTags(status.Message)
            ),
            Labels = Texts.OrNull(DescribeLabels(DrainDeadline.With(spec, null, null).Annotations)),
        };
    }

    // A Docker Engine that is a node itself has only its own version.
    private static string DescribeVersion(Node node) =>
        string.Join(
            ", ",
            new[]
            {
                node.GetVersion(),
                node.Description?.Engine is { EngineVersion.Length: > 0 } engine ? $"Docker {engine.EngineVersion}" : "",
            }.Where(static v => v.Length > 0)
        );

    /// <summary>Gets the name of a node: its own name, its hostname, or its id.</summary>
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
