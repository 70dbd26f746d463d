// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Security.Cryptography;
using System.Text;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>The container of a sandbox that can be suspended, found on the engine of a node that has no task for it. Immutable.</summary>
/// <remarks>It may belong to another node on the same engine, so the sandbox's ID is reported only as a hash.</remarks>
/// <param name="NodeId">The node that created it.</param>
/// <param name="TaskId">The task that created it.</param>
/// <param name="IdHash">The <see cref="Hash"/> of the sandbox ID that it was created for.</param>
/// <param name="EgressHash">The <see cref="Hash"/> of its egress policy.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record OrphanedWorkspace(string NodeId, string TaskId, string IdHash, string EgressHash)
{
    /// <summary>The engine label in which a node reports these containers.</summary>
    public const string Label = "swarm.ext.v1.orphaned-workspaces";

    /// <summary>The container label that holds the sandbox ID. Pool instances have none, because they are created without an ID.</summary>
    public const string IdLabel = "swarm.ext.v1.sandbox";

    private const int MaxReported = 1_000;

    /// <summary>Describes a container, given its labels.</summary>
    public static OrphanedWorkspace Of(string nodeId, string taskId, IDictionary<string, string> labels)
    {
        labels.TryGetValue(IdLabel, out string? id);
        labels.TryGetValue(EgressPolicy.Label, out string? egress);
        return new(nodeId, taskId, Hash(id), Hash(egress));
    }

    /// <summary>Formats the value of <see cref="Label"/>, which holds the first 1,000.</summary>
    public static string Format(IEnumerable<OrphanedWorkspace> orphans) =>
        string.Join(' ', orphans.Take(MaxReported).Select(static o => $"{o.NodeId}.{o.TaskId}.{o.IdHash}.{o.EgressHash}"));

    /// <summary>Gets the value of a node's <see cref="Label"/>, or an empty string if it reports none.</summary>
    public static string GetReport(Node? node) => node?.Description?.Engine?.Labels.GetValueOrDefault(Label) ?? "";

    /// <summary>Gets the containers that a node reports.</summary>
    public static IEnumerable<OrphanedWorkspace> Read(Node node) =>
        from entry in GetReport(node).Split(' ')
        let parts = entry.Split('.')
        where parts.Length == 4
        select new OrphanedWorkspace(parts[0], parts[1], parts[2], parts[3]);

    /// <summary>Hashes a label's value.</summary>
    public static string Hash(string? text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text ?? "")), 0, 8);
}
