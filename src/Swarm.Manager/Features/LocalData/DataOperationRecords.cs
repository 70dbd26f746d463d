// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using Step = Swarm.Api.Ext.DataOperation.Types.Step;

namespace Swarm.Manager;

/// <summary>Reads and writes stored operations, and the locks that they hold. Each read returns a private copy.</summary>
internal static class DataOperationRecords
{
    public const string Kind = "swarm.ext.v1.data-operation";

    public static string GetKey(string id) => "data-operation/" + id;

    public static DataOperationRecord Read(Resource resource) => DataOperationRecord.Parser.ParseFrom(resource.Payload.Value);

    public static DataOperationRecord? Find(IStoreReader state, string id) =>
        state.Get<Resource>(GetKey(id)) is { Kind: Kind } stored ? Read(stored) : null;

    public static void Save(IStoreTransaction tx, DataOperationRecord operation)
    {
        string key = GetKey(operation.Status.Spec.Id);
        ManagedKinds.Write(tx, Kind, "Snapshots, moves and restores in progress. Maintained by the managers.", key, operation, key);
    }

    public static void Enter(IStoreTransaction tx, DataOperationRecord operation, Step step)
    {
        operation.Status.Step = step;
        operation.StepSince = tx.Now;
        Save(tx, operation);
    }

    /// <summary>Gives up on an operation that has not taken effect, and hands its volumes back to their tasks if they are intact.</summary>
    public static void Fail(IStoreTransaction tx, DataOperationRecord operation, SwarmException error)
    {
        if (operation.Status.Step >= Step.Cleaning)
        {
            return;
        }

        operation.Status.ErrorCode = error.Code.ToString();
        operation.Status.Error = error.Message;

        // Where a restore has begun to create the volume, it is incomplete.
        VolumeTransfer? volume = operation.Volumes.FirstOrDefault();
        bool isWritten = volume?.NodeId == operation.Status.Spec.TargetNodeId && (operation.HasOverwritten || volume.Identity.Length == 0);
        if (volume is not null && !isWritten)
        {
            Unlock(tx, operation, volume.NodeId);
        }

        Enter(tx, operation, Step.Cleaning);
    }

    /// <summary>Finds the operation that keeps tasks from mounting a volume.</summary>
    public static string? FindLock(IStoreReader state, string nodeId, string volume) =>
        ReadLocks(state, nodeId)?.Operations.GetValueOrDefault(volume);

    public static bool HasLocks(IStoreReader state, DataOperationRecord operation, string nodeId) =>
        ReadLocks(state, nodeId)?.Operations.Values.Contains(operation.Status.Spec.Id) == true;

    public static void Lock(IStoreTransaction tx, DataOperationRecord operation, string nodeId)
    {
        VolumeLocks locks = ReadLocks(tx, nodeId)?.Clone() ?? new VolumeLocks();
        foreach (VolumeTransfer volume in operation.Volumes)
        {
            if (!locks.Operations.TryAdd(volume.Name, operation.Status.Spec.Id))
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"another operation is still using volume {volume.Name} on node {DataNodes.GetName(tx, nodeId)}. Try again later"
                );
            }
        }

        WriteLocks(tx, nodeId, locks);
    }

    public static void Unlock(IStoreTransaction tx, DataOperationRecord operation, string nodeId)
    {
        if (HasLocks(tx, operation, nodeId))
        {
            var others = ReadLocks(tx, nodeId)!.Operations.Where(entry => entry.Value != operation.Status.Spec.Id);
            WriteLocks(tx, nodeId, new VolumeLocks { Operations = { others.ToDictionary() } });
        }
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
