// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Reads and writes stored sandbox and pool records, keyed by resource ID. Each read returns a private copy.</summary>
internal static class SandboxRecords
{
    public const string Kind = "swarm.ext.v1.sandbox";
    public const string PoolKind = "swarm.ext.v1.sandbox-pool";

    // Hash the ID, because sandbox IDs are case-sensitive and resource names are not.
    public static string GetKey(string id) => "sandbox-" + Hash(Encoding.UTF8.GetBytes(id));

    public static string GetPoolKey(string name) => "sandbox-pool-" + Hash(Encoding.UTF8.GetBytes(name));

    public static string GetInstanceKey(string taskId) => "sandbox-instance-" + taskId;

    public static string Hash(byte[] bytes) => Convert.ToHexStringLower(SHA256.HashData(bytes));

    public static bool IsUnclaimed(SandboxRecord record) => record.Info is { Id.Length: 0, Pool.Length: > 0 };

    public static string GetCurrentTaskId(SandboxRecord record) =>
        record.Info.ResumedTaskId.Length > 0 ? record.Info.ResumedTaskId : record.Info.TaskId;

    /// <summary>Gets whether a task ID from a reference names this instance. An empty one names any.</summary>
    public static bool Matches(SandboxInfo info, string taskId) =>
        taskId.Length == 0 || taskId == info.TaskId || taskId == info.OriginalTaskId;

    public static SandboxRecord Read(Resource resource) => SandboxRecord.Parser.ParseFrom(resource.Payload.Value);

    public static SandboxRecord? Find(IStoreReader state, string key) => state.Get<Resource>(key) is { } stored ? Read(stored) : null;

    public static SandboxPoolRecord ReadPool(Resource resource) => SandboxPoolRecord.Parser.ParseFrom(resource.Payload.Value);

    public static SandboxPoolRecord? FindPool(IStoreReader state, string name) =>
        state.Get<Resource>(GetPoolKey(name)) is { } stored ? ReadPool(stored) : null;

    public static IEnumerable<SandboxPoolRecord> ReadPools(IStoreReader state) => state.ResourcesByKind(PoolKind).Select(ReadPool);

    /// <summary>Creates the task for a spec and returns its ID.</summary>
    public static string CreateTask(IStoreTransaction tx, SandboxSpec spec, string id = "")
    {
        ClusterTask task = BuildTask(tx, spec, id);
        tx.Create(task);
        return task.Id;
    }

    /// <summary>Builds the task for a spec. A workspace's container is labeled with its ID, so that it can be adopted.</summary>
    public static ClusterTask BuildTask(IStoreTransaction tx, SandboxSpec spec, string id)
    {
        var task = new ClusterTask
        {
            Id = tx.Ids.NewId(),
            Spec = spec.Task,
            ServiceAnnotations = new Annotations { Name = spec.IsRun ? "run" : "sandbox", Labels = { spec.Labels } },
            DesiredState = spec.IsRun ? TaskState.Complete : TaskState.Running,
        };

        // A finished run must wait for a node that is restarting.
        bool waitsForNode = spec.IsRun && spec.LostAfter.ToTimeSpan() > spec.Lifetime.ToTimeSpan();
        TaskSettings.LeaseLabel.Set(task.ServiceAnnotations.Labels, (waitsForNode ? spec.LostAfter : spec.Lifetime).ToTimeSpan());
        if (spec.SuspendAfter is not null)
        {
            TaskSettings.SuspendableLabel.Set(task.ServiceAnnotations.Labels, true);
            TaskSettings.SavedLabel.Set(task.ServiceAnnotations.Labels, true);
            task.Spec = spec.Task.Clone();
            task.Spec.Container.Labels[OrphanedWorkspace.IdLabel] = id;
        }

        return task;
    }

    /// <summary>Tells the node if a lifetime now exceeds the time for which the container would outlive it.</summary>
    public static void ExtendLease(IStoreTransaction tx, SandboxRecord record)
    {
        TimeSpan lifetime = record.Limits.Lifetime.ToTimeSpan();
        if (tx.Get<ClusterTask>(GetCurrentTaskId(record)) is { } task && TaskSettings.GetLease(task) < lifetime)
        {
            ClusterTask extended = task.WithServiceAnnotations(task.ServiceAnnotations.Clone());
            TaskSettings.LeaseLabel.Set(extended.ServiceAnnotations.Labels, lifetime);
            tx.Update(extended);
        }
    }

    public static void StopTask(IStoreTransaction tx, SandboxRecord record, TaskState desired)
    {
        foreach (string id in (string[])[record.Info.TaskId, record.Info.ResumedTaskId, record.RestoringTaskId])
        {
            if (tx.Get<ClusterTask>(id) is { } task && (desired == TaskState.Remove || task.MustRun()))
            {
                tx.Update(task.WithDesiredState(desired));
            }
        }
    }

    public static void Save(IStoreTransaction tx, string key, SandboxRecord record)
    {
        SandboxLifecycle.ApplyDefaultLifetime(record);
        record.Info.ExpiresAt = record.LifetimeSince is { } since ? since + record.Limits.Lifetime : null;
        if (
            record.Info.State == SandboxInfo.Types.State.Suspended
            && record.StateSince is not null
            && record.Limits.IdleTimeout is { } idle
        )
        {
            // The idle timeout removes a suspended workspace too, usually first.
            record.Info.ExpiresAt = new[] { record.Info.ExpiresAt, record.StateSince + idle }.Min();
        }

        Write(tx, Kind, key, record);
    }

    public static void SavePool(IStoreTransaction tx, SandboxPoolRecord pool) => Write(tx, PoolKind, GetPoolKey(pool.Settings.Name), pool);

    /// <summary>Removes a record. Its task keeps its reservations until the node has stopped it.</summary>
    public static void Remove(IStoreTransaction tx, string key)
    {
        StopTask(tx, Find(tx, key)!, TaskState.Remove);
        tx.Remove<Resource>(key);
    }

    private static void Write(IStoreTransaction tx, string kind, string key, IMessage payload)
    {
        if (tx.Get<Resource>(key) is { } stored)
        {
            tx.Update(stored.WithPayload(Payloads.Pack(payload)));
            return;
        }

        tx.Create(
            new Resource
            {
                Id = key,
                Kind = kind,
                Annotations = new Annotations { Name = key },
                Payload = Payloads.Pack(payload),
            }
        );
    }
}
