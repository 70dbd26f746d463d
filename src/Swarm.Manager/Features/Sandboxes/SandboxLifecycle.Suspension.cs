// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using Outcome = Swarm.Api.Ext.TaskExit.Types.Outcome;
using State = Swarm.Api.Ext.SandboxInfo.Types.State;

namespace Swarm.Manager;

// The transitions of a sandbox that outlives its tasks. See README.md.
internal static partial class SandboxLifecycle
{
    /// <summary>Gets whether the end of a sandbox's task suspends it. Until it has been ready, it has no files worth keeping.</summary>
    public static bool KeepsFiles(SandboxRecord record) => record.Info is { CanSuspend: true, Generation: > 0, Exit: null };

    /// <summary>Gets whether a restore that a user asked for has the workspace. Unlike a recovery, a suspension doesn't end that.</summary>
    public static bool IsHeld(SandboxRecord record) => record is { OperationId.Length: > 0, RestoreId.Length: 0 };

    /// <summary>Decides to stop the current task, unless that is already happening.</summary>
    public static void Suspend(SandboxRecord record, string reason)
    {
        if (record.SuspendReason.Length == 0 && record.Info.State != State.Suspended && !(record.IsRestoring && IsHeld(record)))
        {
            record.SuspendReason = reason;
        }
    }

    /// <summary>Makes a new task the current one.</summary>
    public static void Resume(SandboxRecord record, string taskId, Timestamp now)
    {
        record.Info.ResumedTaskId = taskId;
        record.Info.IsStalled = false;
        record.SuspendReason = "";
        record.StartFailure = "";
        record.WasReady = false;
        record.IsHeldByNode = false;
        Enter(record, State.Pending, "waiting for the scheduler", now);
    }

    /// <summary>Leaves a sandbox suspended, and tells the callers that want to resume it why.</summary>
    public static void RefuseResume(SandboxRecord record, string reason, Timestamp now)
    {
        Enter(record, State.Suspended, reason, now);
        record.Info.IsStalled = true;
        record.IsHeldByNode = true;
    }

    /// <summary>Corrects a message about a drained or paused node, in a copy for a caller. An activation rewrites no records.</summary>
    public static void ReviewHold(SandboxRecord record, IStoreReader state)
    {
        SandboxInfo info = record.Info;
        if (!record.IsHeldByNode || info.State != State.Suspended || WorkspaceFiles.FindLoss(record, state) is not null)
        {
            return;
        }

        bool isStillDrained = !info.IsStalled && DataNodes.IsDrained(state.Get<Node>(info.NodeId)!);
        if (!isStillDrained && WorkspaceFiles.FindResumeBlocker(record, state) is null)
        {
            info.Message = "its next use will resume it";
            info.IsStalled = false;
        }
    }

    /// <summary>Has the leader put the workspace's snapshot into a new container, and resume that.</summary>
    public static void BeginRestore(SandboxRecord record, Timestamp now)
    {
        if (WorkspaceFiles.GetRestoreId(record) is null)
        {
            WorkspaceFiles.SetRestoreId(record, record.SnapshotId);
        }

        Hold(record, now);
    }

    /// <summary>Makes the callers of a workspace that isn't running wait for its restore.</summary>
    public static void Hold(SandboxRecord record, Timestamp now)
    {
        record.IsRestoring = true;
        record.IsHeldByNode = false;
        record.Info.IsStalled = false;
        record.SuspendReason = "";
        record.StartFailure = "";
        ReportRestore(record, "waiting for a node to restore its files", now);
    }

    public static void ReportRestore(SandboxRecord record, string message, Timestamp now) => Enter(record, State.Pending, message, now);

    /// <summary>Leaves a workspace as it was before its restore began.</summary>
    /// <param name="hasFailed">Whether to give up on the snapshot, and tell the callers that are waiting.</param>
    public static void EndRestore(SandboxRecord record, string message, bool hasFailed, Timestamp now)
    {
        record.IsRestoring = false;
        record.OperationId = "";
        if (hasFailed || record.RestoreId == record.SnapshotId)
        {
            record.RestoreId = "";
        }

        Enter(record, State.Suspended, message, now);
        record.Info.IsStalled = hasFailed;
    }

    /// <summary>Makes a lost workspace usable again, because the user has chosen a snapshot for it.</summary>
    public static void Revive(SandboxRecord record, Timestamp now)
    {
        record.Info.Exit = null;
        Enter(record, State.Suspended, "it was restored", now);
    }

    private static void ObserveSuspendable(SandboxRecord record, IStoreReader state, Timestamp now)
    {
        SandboxInfo info = record.Info;
        if (record.IsRestoring)
        {
            if (IsHeld(record) || (record.SuspendReason.Length == 0 && WorkspaceFiles.GetRestoreId(record) is not null))
            {
                return;
            }

            EndRestore(record, record.SuspendReason, hasFailed: false, now);
        }

        if (WorkspaceFiles.FindLoss(record, state) is { } loss)
        {
            ObserveLoss(record, state, loss, now);
            return;
        }

        Node node = state.Get<Node>(info.NodeId)!;
        ClusterTask task = state.Get<ClusterTask>(SandboxRecords.GetCurrentTaskId(record))!;
        bool isPlaced = task.NodeId.Length > 0;
        bool isWaiting = !isPlaced && info.State == State.Pending && record.SuspendReason.Length == 0;
        if (isWaiting && WorkspaceFiles.FindResumeBlocker(record, state) is { } blocker)
        {
            FailToStart(record, blocker, now);
            record.IsHeldByNode = true;
        }

        bool mustStop = task.DesiredState > TaskState.Complete || record.SuspendReason.Length > 0;
        bool isSaved = WorkspaceFiles.IsSaved(record, state);

        // The leader has not released a task whose files are still saved, so it can't be running.
        if (task.ObservedState().IsTerminal() || (mustStop && (!isPlaced || (isSaved && DataNodes.IsDown(node)))))
        {
            EnterSuspended(record, task, node, now);
        }
        else if (
            !mustStop
            && isSaved
            && (WorkspaceFiles.ShouldLeave(record, node, state) || (!isPlaced && WorkspaceFiles.LacksVolume(record, state)))
        )
        {
            BeginRestore(record, now);
        }
        else if (isPlaced && node.Status?.State == NodeStatus.Types.State.Down)
        {
            Enter(record, State.Unreachable, $"node {ObjectNaming.GetName(node)} is down", now);
        }
        else if (mustStop)
        {
            Enter(record, State.Suspending, "waiting for its node to stop it", now);
        }
        else if (task.ObservedState() == TaskState.Running)
        {
            Enter(record, State.Running, "", now);
        }
        else if (isPlaced)
        {
            Enter(record, State.Starting, DescribeWait(task), now);
        }
        else
        {
            string wait = DataNodes.IsDrained(node) ? "it is drained, so they are being saved for another node" : DescribeWait(task);
            Enter(record, State.Pending, $"its files are on node {ObjectNaming.GetName(node)}: {wait}", now);
        }
    }

    private static void ObserveLoss(SandboxRecord record, IStoreReader state, string loss, Timestamp now)
    {
        if (WorkspaceFiles.FindCurrent(record, state) is null)
        {
            Terminate(record, Outcome.NodeLost, loss, now);
            return;
        }

        record.Info.NodeId = "";
        if (
            record.Info.State is State.Pending or State.Starting or State.Unreachable
            && record.SuspendReason.Length == 0
            && !IsHeld(record)
        )
        {
            BeginRestore(record, now);
        }
        else if (record.Info.State != State.Suspended)
        {
            Enter(record, State.Suspended, record.SuspendReason.Length > 0 ? record.SuspendReason : loss, now);
        }
    }

    private static void EnterSuspended(SandboxRecord record, ClusterTask task, Node node, Timestamp now)
    {
        if (record.Info.State == State.Suspended)
        {
            return;
        }

        TaskExit exit = TaskExits.Of(task.Status);
        bool wasStopped = task.DesiredState > TaskState.Complete;
        bool wasDrained = wasStopped && record.SuspendReason.Length == 0 && DataNodes.IsDrained(node);
        record.IsHeldByNode |= wasDrained;
        string reason = exit switch
        {
            _ when record.SuspendReason.Length > 0 => record.SuspendReason,
            _ when wasDrained => "its node was drained",
            { Outcome: Outcome.Exited } => $"its program exited with code {exit.ExitCode}",
            _ => exit.Message,
        };

        // A resume that was only interrupted, for example by a reboot, is worth repeating at once.
        bool wasInterrupted = wasStopped || task.ObservedState() == TaskState.Shutdown || exit.Outcome == Outcome.NodeLost;
        bool hasFailed = !record.WasReady && (record.StartFailure.Length > 0 || !wasInterrupted);
        Enter(record, State.Suspended, reason, now);
        record.Info.IsStalled = hasFailed;
    }
}
