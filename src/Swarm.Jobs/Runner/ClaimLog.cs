// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Jobs;

/// <summary>Log messages for leases and claims. Event IDs and names are part of the public contract.</summary>
internal static partial class ClaimLog
{
    /// <summary>Logs that leader-only work is stopping. Keys and jobs can be too numerous to log individually.</summary>
    public static void OnStop(ILogger logger, ClaimRun run)
    {
        if (run is { Work.Rules.IsLogged: true, Stop: StopReason.Shutdown })
        {
            WorkStopping(logger, ClaimIds.GetName(run.Claim.Work));
        }
        else if (run is { Work.Rules.IsLogged: true, Stop: StopReason.Moved })
        {
            WorkMoving(logger, ClaimIds.GetName(run.Claim.Work));
        }
    }

    [LoggerMessage(
        EventId = 40,
        Level = LogLevel.Information,
        Message = "starting the leader-only work {Work} with fencing token {FencingToken}"
    )]
    public static partial void WorkStarting(ILogger logger, string work, long fencingToken);

    [LoggerMessage(
        EventId = 41,
        Level = LogLevel.Information,
        Message = "stopping the leader-only work {Work} because the host is shutting down"
    )]
    public static partial void WorkStopping(ILogger logger, string work);

    [LoggerMessage(
        EventId = 42,
        Level = LogLevel.Warning,
        Message = "stopping this host's keys, jobs, locks and leader-only work because no manager renewed its lease ({Reason}). "
            + "Other hosts can take over this work"
    )]
    public static partial void LeaseLost(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 43,
        Level = LogLevel.Critical,
        Message = "{Work} did not stop within {Seconds} s of being canceled, so another host may now run it concurrently. {Cause}"
    )]
    public static partial void WorkStopTimedOut(ILogger logger, string work, double seconds, string cause);

    [LoggerMessage(
        EventId = 44,
        Level = LogLevel.Error,
        Message = "{Work} failed. Unless it was removed, it will restart in {Delay} on this or another host"
    )]
    public static partial void WorkFailed(ILogger logger, string work, string delay, Exception error);

    [LoggerMessage(
        EventId = 45,
        Level = LogLevel.Error,
        Message = "keys, jobs, locks and leader-only work cannot run, because the cluster leader does not support jobs. "
            + "Call AddJobs on every manager that uses AddSwarmNodeCore, and upgrade any that run SwarmKit or an older version"
    )]
    public static partial void LeasesUnsupported(ILogger logger);

    [LoggerMessage(
        EventId = 46,
        Level = LogLevel.Warning,
        Message = "the host is shutting down, but this work is ignoring cancellation: {Work}"
    )]
    public static partial void WorkAbandoned(ILogger logger, string work);

    [LoggerMessage(
        EventId = 69,
        Level = LogLevel.Warning,
        Message = "the shutdown timeout expired before a leader confirmed the results of {Count} jobs, so they may run again ({Reason})"
    )]
    public static partial void ResultsNotReported(ILogger logger, int count, string reason);

    [LoggerMessage(EventId = 47, Level = LogLevel.Error, Message = "some of this host's work cannot run: {Reason}")]
    public static partial void LeaseRejected(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 48,
        Level = LogLevel.Warning,
        Message = "{Work} is still running after being canceled, so no other host can start it. {Cause}. To unblock it, restart this host"
    )]
    public static partial void WorkStuck(ILogger logger, string work, string cause);

    [LoggerMessage(EventId = 68, Level = LogLevel.Error, Message = "{Problem}")]
    public static partial void LockNotDisposed(ILogger logger, string problem);

    [LoggerMessage(
        EventId = 49,
        Level = LogLevel.Information,
        Message = "stopping the leader-only work {Work} because it is moving to another host"
    )]
    public static partial void WorkMoving(ILogger logger, string work);

    [LoggerMessage(
        EventId = 72,
        Level = LogLevel.Warning,
        Message = "{Work} is still in StartAsync after {Seconds} s. "
            + "Other keys will start without waiting for it. Add a timeout to its connections"
    )]
    public static partial void StartStuck(ILogger logger, string work, double seconds);

    [LoggerMessage(EventId = 70, Level = LogLevel.Warning, Message = "attempt {Attempt} of {Job} failed. Retrying in {Delay}")]
    public static partial void AttemptFailed(ILogger logger, uint attempt, string job, string delay, Exception error);

    [LoggerMessage(
        EventId = 71,
        Level = LogLevel.Error,
        Message = "{Job} failed on its last attempt ({Attempt}) and will not run again unless you retry it"
    )]
    public static partial void JobFailed(ILogger logger, string job, uint attempt, Exception error);

    [LoggerMessage(EventId = 77, Level = LogLevel.Warning, Message = "{Problem}")]
    public static partial void WorkProblem(ILogger logger, string problem);

    [LoggerMessage(
        EventId = 78,
        Level = LogLevel.Information,
        Message = "{Count} long-running jobs are still running. They will be stopped in {Seconds} s unless this host regains a lease"
    )]
    public static partial void LongJobsStillRunning(ILogger logger, int count, double seconds);

    [LoggerMessage(
        EventId = 79,
        Level = LogLevel.Warning,
        Message = "{Job} threw an exception {Circumstance}. This does not count as a failed attempt, and the job will run again"
    )]
    public static partial void AttemptInterrupted(ILogger logger, string job, string circumstance, Exception error);

    [LoggerMessage(
        EventId = 83,
        Level = LogLevel.Warning,
        Message = "this host cannot read {Job}, so it will be passed to another host. If no host can read it, the attempt fails"
    )]
    public static partial void JobUnreadable(ILogger logger, string job, Exception error);

    [LoggerMessage(
        EventId = 84,
        Level = LogLevel.Warning,
        Message = "on shutdown, jobs of {Kind} get only {Time}, less than their ShutdownGrace. Increase HostOptions.ShutdownTimeout"
    )]
    public static partial void GraceShortened(ILogger logger, string kind, string time);

    [LoggerMessage(
        EventId = 262,
        Level = LogLevel.Warning,
        Message = "jobs are being enqueued faster than the cluster can store them. Rejected so far: {Count}. "
            + "Await each call, or use EnqueueManyAsync"
    )]
    public static partial void JobsRejected(ILogger logger, long count);

    [LoggerMessage(EventId = 259, Level = LogLevel.Warning, Message = "the outbox job '{Job}' will not run: {Reason}")]
    public static partial void OutboxJobWillNotRun(ILogger logger, string job, string reason);

    [LoggerMessage(EventId = 64, Level = LogLevel.Warning, Message = "cannot record the shutdown in the state directory: {Reason}")]
    public static partial void ShutdownNotRecorded(ILogger logger, string reason);

    [LoggerMessage(EventId = 76, Level = LogLevel.Warning, Message = "{Callback} threw an exception, which was ignored")]
    public static partial void CallbackFailed(ILogger logger, string callback, Exception error);
}
