// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc.Internal;
using State = Swarm.Api.Ext.SandboxInfo.Types.State;

namespace Swarm.Client;

// A sandbox that can be suspended runs as a series of tasks. The first one keeps the results of all commands.
internal sealed partial class SandboxSession
{
    private const string StalledReason = "sandbox-stalled";
    private const string SnapshotFailedReason = "snapshot-failed";
    private const int MaxResumes = 10;

    // When the last renewal that found the sandbox running was sent.
    private long? _renewedAt;

    public static string GetCurrentTaskId(SandboxInfo info) => info.ResumedTaskId.Length > 0 ? info.ResumedTaskId : info.TaskId;

    public async Task SuspendAsync(CancellationToken cancellationToken)
    {
        await RefreshAsync(0, cancellationToken);
        if (Info is { CanSuspend: true, Generation: 0 })
        {
            await WaitUntilReadyAsync(cancellationToken);
        }

        var request = new SuspendSandboxRequest { Sandbox = _reference, ResumedTaskId = Info.ResumedTaskId };
        await UpdateAsync(calls.Sandboxes.SuspendSandboxAsync(request, cancellationToken: cancellationToken));
        for (SandboxInfo info = Info; IsSuspending(info) && info.ResumedTaskId == request.ResumedTaskId; info = Info)
        {
            ThrowIfStopped();
            ThrowIfNodeIsAway();
            await RefreshAsync(info.Version, cancellationToken);
        }

        ThrowIfStopped();
        if (Info is { State: State.Suspended, Protection.SaveError: { Length: > 0 } error })
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{Name} is suspended and its files are intact, but its snapshot failed: {error.TrimEnd('.')}. "
                    + "The cluster keeps trying. Until it succeeds, only the workspace's node has its latest changes"
            )
            {
                Reason = SnapshotFailedReason,
            };
        }

        static bool IsSuspending(SandboxInfo info) => info is { State: not State.Suspended } or { Protection.IsPending: true };
    }

    /// <summary>Resumes the sandbox if necessary, and returns once it is running and won't be found idle for a while.</summary>
    private async Task<SandboxInfo> ResumeAsync(CancellationToken cancellationToken)
    {
        if (Info is { State: State.Running } known && IsRenewed(known))
        {
            return known;
        }

        await RenewAsync(lifetime: null, cancellationToken, resume: true);
        for (int resumes = 1; ; )
        {
            SandboxInfo info = Info;
            ThrowIfStopped();
            ThrowIfNodeIsAway();
            if (info.State == State.Running)
            {
                return info;
            }

            if (info.State != State.Suspended)
            {
                await RefreshAsync(info.Version, cancellationToken);
            }
            else if (info.IsStalled || ++resumes > MaxResumes)
            {
                string advice = RestoreAdvice is { } text && info.Protection.SoleNodeIds.Count > 0 ? $". {text}" : "";
                throw Stalled($"{Name} could not be resumed: {info.Message}. It is still suspended, and has kept its files{advice}");
            }
            else
            {
                await RenewAsync(lifetime: null, cancellationToken, resume: true);
            }
        }
    }

    // The other half of the timeout leaves time for the background renewals to take over.
    private bool IsRenewed(SandboxInfo info)
    {
        lock (_gate)
        {
            return _renewedAt is { } sent && calls.Time.GetElapsedTime(sent) < info.IdleTimeout.ToTimeSpan() / 2;
        }
    }

    private void OnRenewed(long sent)
    {
        lock (_gate)
        {
            // The idle time of a sandbox that is starting begins even later.
            _renewedAt = Info.State is State.Pending or State.Starting or State.Running ? sent : null;
        }
    }

    private async Task OnResumedTaskAsync(Func<string, Task> operation, CancellationToken cancellationToken)
    {
        string taskId = "";
        for (int stops = 1; ; stops++)
        {
            try
            {
                await OnNodeAsync(AttemptAsync, cancellationToken);
                return;
            }
            catch (SwarmException e) when (e.Reason == TaskChannel.TaskStoppedReason && stops < MaxResumes)
            {
                // The node knows of the stop before the managers do.
                for (int polls = 0; polls < MaxExitPolls && Info.State == State.Running && GetCurrentTaskId(Info) == taskId; polls++)
                {
                    await RefreshAsync(Info.Version, cancellationToken);
                }
            }
        }

        async Task AttemptAsync()
        {
            taskId = GetCurrentTaskId(await ResumeAsync(cancellationToken));
            await operation(taskId);
        }
    }

    private void ThrowIfNodeIsAway()
    {
        if (Info is { State: State.Unreachable, IsStalled: true } info)
        {
            throw Stalled(
                $"{Name} is unreachable: {info.Message}. Try again when the node is back. "
                    + "If the node has lost its state, call AdoptAsync. To start over, remove the sandbox"
                    + (RestoreAdvice is { } advice ? $". {advice}, after you have removed the node" : "")
            );
        }
    }

    private static SwarmException Stalled(string message) => new(SwarmErrorCode.Unavailable, message) { Reason = StalledReason };
}
