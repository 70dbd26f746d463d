// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Reads and writes stored operations, and the locks that they hold. Each read returns a private copy.</summary>
internal static class DataOperationRecords
{
    public const string Kind = VolumeLockRecords.OperationKind;

    public static string GetKey(string id) => VolumeLockRecords.GetOperationId(id);

    public static DataOperationRecord Read(Resource resource) => DataOperationRecord.Parser.ParseFrom(resource.Payload.Value);

    public static DataOperationRecord? Find(IStoreReader state, string id) =>
        state.Get<Resource>(GetKey(id)) is { Kind: Kind } stored ? Read(stored) : null;

    public static void Save(IStoreTransaction tx, DataOperationRecord operation)
    {
        string key = GetKey(operation.Status.Spec.Id);
        ManagedKinds.Write(tx, Kind, "Snapshots, moves and restores in progress. Maintained by the managers.", key, operation, key);
    }

    /// <summary>Finds the operation that keeps tasks from mounting a volume.</summary>
    public static string? FindLock(IStoreReader state, string nodeId, string volume) =>
        ReadLocks(state, nodeId)?.Operations.GetValueOrDefault(volume);

    /// <param name="operationId">The new holder, or null to unlock the volume.</param>
    public static void SetLock(IStoreTransaction tx, string nodeId, string volume, string? operationId)
    {
        VolumeLocks locks = ReadLocks(tx, nodeId)?.Clone() ?? new VolumeLocks();
        if (locks.Operations.GetValueOrDefault(volume) == operationId)
        {
            return;
        }

        locks.Operations.Remove(volume);
        if (operationId is not null)
        {
            locks.Operations.Add(volume, operationId);
        }

        WriteLocks(tx, nodeId, locks);
    }

    private static VolumeLocks? ReadLocks(IStoreReader state, string nodeId) =>
        VolumeLockRecords.Read(state.Get<Resource>(VolumeLockRecords.GetId(nodeId)));

    private static void WriteLocks(IStoreTransaction tx, string nodeId, VolumeLocks locks)
    {
        string id = VolumeLockRecords.GetId(nodeId);
        if (locks.Operations.Count == 0)
        {
            tx.Remove<Resource>(id);
        }
        else
        {
            ManagedKinds.Write(tx, VolumeLockRecords.Kind, "The volumes that are being copied. Maintained by the managers.", id, locks, id);
        }
    }
}
