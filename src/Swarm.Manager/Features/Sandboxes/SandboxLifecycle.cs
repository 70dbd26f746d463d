// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler.Internal;
using Swarm.Store;
using Outcome = Swarm.Api.Ext.TaskExit.Types.Outcome;
using State = Swarm.Api.Ext.SandboxInfo.Types.State;

namespace Swarm.Manager;

/// <summary>The state transitions of a run or a sandbox. The methods modify a record in place, and write nothing.</summary>
internal static partial class SandboxLifecycle
{
    private const int MaxMessageLength = 1000;
    private const int RenewalsPerIdleTimeout = 8;

    /// <summary>Updates a record from its task and node.</summary>
    public static void Observe(SandboxRecord record, IStoreReader state, Timestamp now)
    {
        SandboxInfo info = record.Info;
        if (record.IsTombstone || (info.Exit is not null && !HasOutput(info, info.Exit)))
        {
            return;
        }

        if (KeepsFiles(record))
        {
            ObserveSuspendable(record, state, now);
            return;
        }

        ClusterTask? task = state.Get<ClusterTask>(info.TaskId);
        info.NodeId = task?.NodeId ?? info.NodeId;
        Node? node = state.Get<Node>(info.NodeId);
        bool isDown = node?.Status?.State == NodeStatus.Types.State.Down;
        if (node is null && info.NodeId.Length > 0)
        {
            Terminate(record, Outcome.NodeLost, "its node was removed from the cluster", now);
        }
        else if (task is null)
        {
            Terminate(record, Outcome.NodeLost, isDown ? "its node was down for too long" : "its task was deleted", now);
        }
        else if ((info.Exit ?? FindExit(record, task, node)) is { } exit && !(isDown && HasOutput(info, exit)))
        {
            Terminate(record, exit, now);
        }
        else if (isDown)
        {
            info.Exit = null;
            Enter(record, State.Unreachable, $"node {ObjectNaming.GetName(node!)} is down", now);
        }
        else if (task.ObservedState() == TaskState.Running)
        {
            Enter(record, State.Running, "", now);
        }
        else
        {
            Enter(record, node is null ? State.Pending : State.Starting, DescribeWait(task), now);
        }
    }

    /// <summary>Gets how long a record may stay in its state, or null if there is no limit.</summary>
    public static TimeSpan? GetTimeout(SandboxRecord record) =>
        record.Info.State switch
        {
            State.Pending when record.IsRestoring => null,
            State.Pending when record.Info.Id.Length > 0 => record.Limits.PlacementTimeout.ToTimeSpan(),
            State.Starting when record.StartFailure.Length == 0 => record.Limits.StartTimeout.ToTimeSpan(),

            // One period covers a dropped renewal, and the other covers use since the client's last renewal.
            State.Running => record.Info.IdleTimeout?.ToTimeSpan() + (2 * GetRenewalPeriod(record)),
            State.Unreachable when !record.Info.IsStalled => record.Limits.LostAfter.ToTimeSpan(),
            State.Suspended => record.Limits.IdleTimeout?.ToTimeSpan(),
            _ => null,
        };

    public static TimeSpan GetRenewalPeriod(SandboxRecord record) =>
        record.Info.IdleTimeout.OrDefault(TimeSpan.Zero) / RenewalsPerIdleTimeout;

    /// <summary>Handles a record that has been in its state for too long, and that this doesn't remove.</summary>
    public static void TimeOut(SandboxRecord record, Timestamp now)
    {
        SandboxInfo info = record.Info;
        string limit = GoDuration.Describe(GetTimeout(record)!.Value);
        if (info.State == State.Running)
        {
            Suspend(record, "it was idle");
            return;
        }

        if (info.State == State.Unreachable && KeepsFiles(record))
        {
            info.IsStalled = true;
            info.Version++;
            return;
        }

        if (info.State == State.Unreachable)
        {
            Terminate(record, Outcome.NodeLost, $"{info.Message}, and did not return within {limit}", now);
            return;
        }

        FailToStart(record, $"it was not {(info.State == State.Pending ? "placed" : "started")} within {limit}: {info.Message}", now);
    }

    /// <summary>Explains why a run or a sandbox will never start on this cluster's nodes, or returns null if it may.</summary>
    public static string? FindSetupProblem(SandboxRecord record, IStoreReader state)
    {
        // A pool's instances keep waiting, so that the pool fills as soon as a node is fixed.
        SandboxInfo info = record.Info;
        ClusterTask? task = state.Get<ClusterTask>(SandboxRecords.GetCurrentTaskId(record));
        if (info.Id.Length == 0 || record.StartFailure.Length > 0 || record.IsRestoring || task is null)
        {
            return null;
        }

        // The scheduler uses a node with a broken executor as a last resort.
        bool isStuck = info.State switch
        {
            State.Pending => task.Status.Err.Length > 0,
            State.Starting => state.Get<Node>(info.NodeId).HasSetupProblem(),
            _ => false,
        };
        return isStuck ? SetupCheck.FindProblem(task, state.All<Node>()) : null;
    }

    /// <summary>Gives up on a record that is pending or starting.</summary>
    public static void FailToStart(SandboxRecord record, string message, Timestamp now)
    {
        SandboxInfo info = record.Info;
        record.StartFailure = message;
        if (KeepsFiles(record))
        {
            Suspend(record, message);
            return;
        }

        // Only the node knows whether a placed run has started in the meantime.
        if (info.State == State.Pending || !info.IsRun)
        {
            Terminate(record, Outcome.FailedToStart, record.StartFailure, now);
        }
    }

    /// <summary>Ends a run that has no node yet.</summary>
    public static void Cancel(SandboxRecord record, Timestamp now) =>
        Terminate(record, Outcome.Canceled, "it was canceled before it started", now);

    /// <summary>Recognizes the default lifetime, which a workspace doesn't have. Even a lost one stays until it is removed.</summary>
    public static void ApplyDefaultLifetime(SandboxRecord record)
    {
        SandboxInfo info = record.Info;
        info.HasDefaultLifetime |= info.Id.Length > 0 && !info.IsRun && SandboxSpecs.HasDefaultLifetime(record.Limits);
        bool neverStarted = info.Exit is not null && info.Generation == 0;
        if (info.HasDefaultLifetime && info.CanSuspend && !neverStarted)
        {
            record.LifetimeSince = null;
        }
    }

    /// <summary>Records activity and extends the lifetime. Returns whether the change is worth a write.</summary>
    public static bool Renew(SandboxRecord record, Duration? lifetime, Timestamp now)
    {
        bool hasChanged = false;
        if (
            record.Info.State == State.Running
            && record.Info.IdleTimeout is not null
            && (now - record.StateSince).ToTimeSpan().Duration() >= GetRenewalPeriod(record)
        )
        {
            record.StateSince = now;
            hasChanged = true;
        }

        SandboxInfo info = record.Info;
        if (info.HasDefaultLifetime && info.Exit is null && !info.CanSuspend)
        {
            // A longer idle timeout is the user's choice, so the default must not expire first.
            TimeSpan idle = info.IdleTimeout.OrDefault(TimeSpan.Zero) + (2 * GetRenewalPeriod(record));
            TimeSpan kept = TimeSpan.FromTicks(Math.Clamp(idle.Ticks, TaskSettings.DefaultLifetime.Ticks, TaskSettings.MaxTimeout.Ticks));
            if (record.LifetimeSince + record.Limits.Lifetime < now + (kept - TaskSettings.LifetimeRenewalPeriod).ToDuration())
            {
                hasChanged |= Extend(record, kept.ToDuration(), now);
            }
        }

        // A workspace with the default lifetime never expires, so any extension would shorten it.
        bool isUnlimited = info.HasDefaultLifetime && info.Exit is null && info.CanSuspend;
        return (!isUnlimited && Extend(record, lifetime, now)) || hasChanged;
    }

    private static bool Extend(SandboxRecord record, Duration? lifetime, Timestamp now)
    {
        TimeSpan age = record.LifetimeSince is { } since ? (now - since).ToTimeSpan() : TimeSpan.Zero;
        TimeSpan remaining = record.Limits.Lifetime.ToTimeSpan() - (age > TimeSpan.Zero ? age : TimeSpan.Zero);

        // A negative age means that the clock was set back, so the remaining time is only an upper bound.
        if (lifetime is not null && record.Info.State != State.Lost && (lifetime.ToTimeSpan() > remaining || age < TimeSpan.Zero))
        {
            record.Limits.Lifetime = lifetime.ToTimeSpan() > remaining ? lifetime : remaining.ToDuration();
            record.LifetimeSince = record.LifetimeSince is null ? null : now;
            return true;
        }

        return false;
    }

    // A finished run still depends on its node, which has the output. Every other exit is final.
    private static bool HasOutput(SandboxInfo info, TaskExit exit) =>
        info.IsRun && info.NodeId.Length > 0 && exit.Outcome is not (Outcome.FailedToStart or Outcome.NodeLost);

    private static TaskExit? FindExit(SandboxRecord record, ClusterTask task, Node? node)
    {
        if (!task.ObservedState().IsTerminal())
        {
            return null;
        }

        TaskExit exit = TaskExits.Of(task.Status);
        if (exit.Outcome == Outcome.Canceled && record.StartFailure.Length > 0)
        {
            bool neverStarted = TaskExits.WasStoppedBeforeStart(task.Status);
            exit.Outcome = neverStarted ? Outcome.FailedToStart : Outcome.Canceled;
            exit.Message = neverStarted
                ? record.StartFailure
                : "it was stopped because its node did not confirm its start within the start timeout";
        }
        else if (exit.Outcome == Outcome.Canceled && node?.Spec?.Availability == NodeSpec.Types.Availability.Drain)
        {
            exit.Message = "its node was drained";
        }

        return exit;
    }

    private static string DescribeWait(ClusterTask task) =>
        task.ObservedState() switch
        {
            _ when task.Status.Err.Length > 0 => task.Status.Err,
            < TaskState.Assigned => "waiting for the scheduler",
            < TaskState.Ready => "waiting for its node to prepare it, which may include an image pull",
            TaskState.Ready when TaskSettings.IsHeld(task) => "waiting for a caller to deliver its input",
            _ when TaskSettings.GetReadyPort(task) is { } port => $"waiting for port {port} to accept connections",
            _ => "waiting for its program to start and pass any health check",
        };

    private static void Terminate(SandboxRecord record, Outcome outcome, string message, Timestamp now) =>
        Terminate(
            record,
            new TaskExit
            {
                Outcome = outcome,
                ExitCode = -1,
                Message = message,
            },
            now
        );

    private static void Terminate(SandboxRecord record, TaskExit exit, Timestamp now)
    {
        exit.Message = UntrustedText.Truncate(exit.Message, MaxMessageLength);
        record.Info.Exit = exit;
        record.LifetimeSince ??= now;
        string message = exit.Message.Length > 0 ? exit.Message : $"its program exited with code {exit.ExitCode}";
        Enter(record, exit.Outcome == Outcome.NodeLost ? State.Lost : State.Stopped, message, now);
    }

    private static void Enter(SandboxRecord record, State state, string message, Timestamp now)
    {
        SandboxInfo info = record.Info;
        message = UntrustedText.Truncate(message, MaxMessageLength);
        if (state == State.Running && !record.WasReady)
        {
            record.WasReady = true;
            info.Generation++;
        }

        if (info.State != state || info.Message != message)
        {
            record.StateSince = info.State == state ? record.StateSince : now;
            info.IsStalled &= info.State == state;
            info.State = state;
            info.Message = message;
            info.Version++;
        }
    }
}
