// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Manager;

/// <summary>Finds snapshots by their source, their holders and what names them. It matches the store's head. Not thread-safe.</summary>
internal sealed class SnapshotIndex
{
    private readonly Dictionary<(string SandboxId, string Volume), HashSet<string>> _bySource = [];
    private readonly Dictionary<string, HashSet<string>> _byHolder = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _references = new(StringComparer.Ordinal);

    // The snapshots that users have taken, or are taking.
    private readonly Dictionary<(string SandboxId, string Volume), int> _countsBySource = [];
    private readonly Dictionary<string, int> _countsByClient = new(StringComparer.Ordinal);

    public int RecordCount { get; private set; }

    public int OperationCount { get; private set; }

    /// <summary>Gets the number of snapshots that count toward the cluster's limit.</summary>
    public int UserCount { get; private set; }

    /// <summary>Gets the other records that a snapshot keeps alive.</summary>
    public static IEnumerable<string> GetReferences(SnapshotRecord snapshot) =>
        [snapshot.PreviousId, snapshot.ImageRecordId, .. snapshot.Volumes.Select(static volume => volume.SnapshotId)];

    public string[] OfSource(string sandboxId, string volume) => Sort(_bySource.GetValueOrDefault((sandboxId, volume)));

    public string[] HeldBy(string nodeId) => Sort(_byHolder.GetValueOrDefault(nodeId));

    public bool IsNamed(string id) => _references.ContainsKey(id);

    public int CountOfSource(string sandboxId, string volume) => _countsBySource.GetValueOrDefault((sandboxId, volume));

    public int CountOfClient(string name) => _countsByClient.GetValueOrDefault(name);

    /// <param name="sign">1 to add the record, or -1 to remove it.</param>
    public void Apply(SnapshotRecord snapshot, int sign)
    {
        SnapshotInfo info = snapshot.Info;
        RecordCount += sign;
        Change(_bySource, (info.SandboxId, info.Volume), info.Id, sign);
        foreach (string nodeId in info.NodeIds)
        {
            Change(_byHolder, nodeId, info.Id, sign);
        }

        CountReferences(GetReferences(snapshot), sign);
        if (SnapshotRecords.IsUsers(snapshot))
        {
            CountUsers(info.SandboxId, info.Volume, sign);
        }
    }

    /// <inheritdoc cref="Apply(SnapshotRecord, int)"/>
    public void Apply(DataOperationRecord operation, int sign)
    {
        OperationCount += sign;
        CountReferences(operation.SnapshotIds, sign);
        if (operation is { State: DataOperationRecord.Types.State.Working, Status.Spec: { SnapshotSandbox: not null, IsTemporary: false } })
        {
            CountUsers(operation.Spec.SnapshotSandbox.Id, "", sign);
        }
    }

    private static string[] Sort(HashSet<string>? ids) => [.. (ids ?? []).Order(StringComparer.Ordinal)];

    private static void Change<TKey>(Dictionary<TKey, HashSet<string>> index, TKey key, string id, int sign)
        where TKey : notnull
    {
        index.TryAdd(key, new HashSet<string>(StringComparer.Ordinal));
        _ = sign > 0 ? index[key].Add(id) : index[key].Remove(id);
        if (index[key].Count == 0)
        {
            index.Remove(key);
        }
    }

    private static void Count<TKey>(Dictionary<TKey, int> counts, TKey key, int sign)
        where TKey : notnull
    {
        if ((counts[key] = counts.GetValueOrDefault(key) + sign) == 0)
        {
            counts.Remove(key);
        }
    }

    private void CountReferences(IEnumerable<string> ids, int sign)
    {
        foreach (string id in ids)
        {
            Count(_references, id, sign);
        }
    }

    private void CountUsers(string sandboxId, string volume, int sign)
    {
        UserCount += sign;
        Count(_countsBySource, (sandboxId, volume), sign);
        Count(_countsByClient, SandboxOwners.GetOwner(sandboxId), sign);
    }
}
