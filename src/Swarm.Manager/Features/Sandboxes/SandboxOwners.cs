// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Marks and counts the sandboxes of sandbox-only clients. Not thread-safe.</summary>
/// <remarks>
/// Each client has its own ID namespace, so it can neither probe nor occupy anyone else's IDs. The owner is the client's name, which
/// outlasts its certificate.
/// </remarks>
internal sealed class SandboxOwners
{
    /// <summary>The label that holds the owner's name, on a sandbox and among its task's service labels.</summary>
    public const string Label = "swarm.ext.v1.client";

    private const string IdPrefix = "swarm.client/";

    private readonly Dictionary<string, int> _counts = new(StringComparer.Ordinal);

    /// <summary>Gets the ID under which a client's sandbox is stored. A client's name can't contain a slash.</summary>
    public static string GetStoredId(string owner, string id) => $"{IdPrefix}{owner}/{id}";

    /// <summary>Gets the ID by which the owner knows a sandbox.</summary>
    public static string GetOwnId(string storedId) =>
        IsReserved(storedId) ? storedId[(storedId.IndexOf('/', IdPrefix.Length) + 1)..] : storedId;

    /// <summary>Gets the name of the client that owns a sandbox, or an empty string.</summary>
    public static string GetOwner(string storedId) => IsReserved(storedId) ? storedId[IdPrefix.Length..].Split('/')[0] : "";

    /// <summary>Gets whether a caller may see a snapshot. Only a sandbox-only client is limited, to those of its own sandboxes.</summary>
    public static bool MaySee(string? owner, SnapshotInfo snapshot) =>
        owner is null || snapshot.SandboxId.StartsWith(GetStoredId(owner, ""), StringComparison.Ordinal);

    public static bool Owns(string owner, ClusterTask? task) => task?.ServiceAnnotations?.Labels.GetValueOrDefault(Label) == owner;

    /// <summary>Checks whether an update gives a task its first owner, and changes nothing else.</summary>
    public static bool OnlyAddsOwner(ClusterTask stored, ClusterTask requested)
    {
        ClusterTask unowned = requested.Clone();
        return unowned.ServiceAnnotations?.Labels.Remove(Label) == true && unowned.Equals(stored);
    }

    /// <summary>Keeps an application that takes IDs from its users from adopting a sandbox that a client has prepared.</summary>
    public static void CheckId(string id, FeatureCaller caller)
    {
        if (IsReserved(id) && caller.Role != CallerRole.SandboxClient)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"the ID prefix '{IdPrefix}' is reserved. Choose another ID");
        }
    }

    /// <summary>A client chooses its own labels, so its sandboxes match only a label filter that asks for them.</summary>
    public static bool IsListed(SandboxInfo info, ListSandboxesRequest request) =>
        request.Labels.Count == 0 || request.Labels.ContainsKey(Label) || !info.Labels.ContainsKey(Label);

    /// <summary>Gives a claimed instance to the caller, if that is a sandbox-only client.</summary>
    /// <exception cref="SwarmException">The client may not have it.</exception>
    public void Assign(IStoreTransaction tx, SandboxRecord record, CreateSandboxRequest claim, SandboxSpec pool, FeatureCaller caller)
    {
        if (caller.Role != CallerRole.SandboxClient)
        {
            return;
        }

        ClientInfo client = SandboxClientFilter.GetClient(tx, caller.NodeId);
        if (pool.Task.Container is null)
        {
            throw SandboxClientFilter.Deny($"claim from pool '{claim.Pool}', because its processes have access to their node");
        }

        if (claim.Labels.Keys.FirstOrDefault(pool.Labels.ContainsKey) is { } label)
        {
            throw SandboxClientFilter.Deny($"override the pool's label '{label}'");
        }

        RequireRoom(client);
        ClusterTask task = tx.Get<ClusterTask>(record.Info.TaskId)!;
        Api.Annotations owned = task.ServiceAnnotations.Clone();
        owned.Labels[Label] = client.Name;
        tx.Update(task.WithServiceAnnotations(owned));
        record.Info.Labels[Label] = client.Name;
    }

    public void RequireRoom(ClientInfo client)
    {
        if (_counts.GetValueOrDefault(client.Name) >= client.Sandboxes.MaxSandboxes)
        {
            throw new SwarmException(
                SwarmErrorCode.ResourceExhausted,
                $"client {client.Name} has reached its limit of {client.Sandboxes.MaxSandboxes} sandboxes. Remove one first"
            );
        }
    }

    public void OnRecordChanged(SandboxRecord? before, SandboxRecord? after)
    {
        if (before?.Info.Labels.GetValueOrDefault(Label) is { } former && --_counts[former] == 0)
        {
            _counts.Remove(former);
        }

        if (after?.Info.Labels.GetValueOrDefault(Label) is { } owner)
        {
            _counts[owner] = _counts.GetValueOrDefault(owner) + 1;
        }
    }

    private static bool IsReserved(string id) => id.StartsWith(IdPrefix, StringComparison.Ordinal);
}
