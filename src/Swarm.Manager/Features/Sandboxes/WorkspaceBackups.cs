// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;

namespace Swarm.Manager;

/// <summary>Backs up a workspace's record as a lost one, so that its ID can't be taken by an empty workspace after a restore.</summary>
internal static class WorkspaceBackups
{
    private const string Loss = "the cluster was restored without its files, which a restore from a backup with data brings back";

    public static bool IsIncluded(SandboxRecord record) =>
        SandboxLifecycle.KeepsFiles(record)
        || record.Info is { CanSuspend: true, Generation: > 0, Id.Length: > 0, State: SandboxInfo.Types.State.Lost };

    public static Resource? ToBackup(Resource stored)
    {
        if (stored.Kind != SandboxRecords.Kind)
        {
            return stored;
        }

        SandboxRecord record = SandboxRecords.Read(stored);
        if (!IsIncluded(record))
        {
            return null;
        }

        SandboxRecord lost = SnapshotSubjects.Of(record);
        SandboxInfo info = lost.Info;

        // An adoption finds the container of a pool's instance by this ID.
        info.TaskId = record.Info.TaskId;
        info.State = SandboxInfo.Types.State.Lost;
        info.Exit = record.Info.Exit
            ?? new TaskExit
            {
                Outcome = TaskExit.Types.Outcome.NodeLost,
                ExitCode = -1,
                Message = Loss,
            };
        info.Message = info.Exit.Message;
        info.Version = 1;
        info.ExpiresAt = record.Info.ExpiresAt;
        lost.StateSince = record.StateSince;
        lost.LifetimeSince = record.LifetimeSince;
        return stored.WithPayload(Payloads.Pack(lost));
    }

    /// <summary>Keeps the stored workspace, and reports it if it was created in place of the backup's.</summary>
    public static RestoreMerge Merge(Resource stored, Resource restored)
    {
        SandboxInfo saved = SandboxRecords.Read(restored).Info;
        return Equals(SandboxRecords.Read(stored).Info.CreatedAt, saved.CreatedAt)
            ? RestoreMerge.None
            : new(difference: $"the cluster has another sandbox with the ID '{saved.Id}'");
    }
}
