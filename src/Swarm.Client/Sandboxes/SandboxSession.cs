// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using State = Swarm.Api.Ext.SandboxInfo.Types.State;

namespace Swarm.Client;

/// <summary>
/// A client's view of one run or sandbox. The managers decide whether it still exists, and its node does the work. Thread-safe.
/// </summary>
internal sealed partial class SandboxSession(ApiCalls calls, SandboxInfo created)
{
    private const int MaxExitPolls = 6;

    private static readonly TimeSpan MinRetryDelay = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(2);

    // Bounds the retries if the managers see a healthy node that this client cannot reach.
    private static readonly TimeSpan MaxUnexplainedOutage = TimeSpan.FromMinutes(2);
    public static readonly TimeSpan BestEffortTimeout = TimeSpan.FromSeconds(5);

    private readonly SandboxReference _reference = new()
    {
        Id = created.Id,
        TaskId = created.OriginalTaskId.Length > 0 ? created.OriginalTaskId : created.TaskId,
    };
    private readonly Lock _gate = new();
    private volatile SandboxInfo _info = created;
    private IdleRenewer? _renewer;

    public ApiCalls Calls => calls;

    public SandboxInfo Info => _info;

    public string OriginalTaskId => _reference.TaskId;

    /// <summary>Gets whether a sandbox ended before anyone could use it, and not because its program exited.</summary>
    public bool HasNeverStarted =>
        Info is { Generation: 0, Exit: { } exit }
        && (RunOutcome)exit.Outcome is RunOutcome.FailedToStart or RunOutcome.NodeLost or RunOutcome.Canceled;

    private string Name => $"{(Info.IsRun ? "run" : "sandbox")} '{Info.Id}'";

    private IdleRenewer Renewer => LazyInitializer.EnsureInitialized(ref _renewer, () => new IdleRenewer(this));

    /// <summary>Suspends the idle timeout until the result is disposed.</summary>
    public IDisposable KeepAlive() => Renewer.Acquire();

    public Task<TaskChannel> OpenAsync(TaskRequest request, CancellationToken cancellationToken)
    {
        request.TaskId = request.TaskId.Length > 0 ? request.TaskId : Info.TaskId;
        return calls.OpenAsync(request, cancellationToken);
    }

    /// <summary>Performs an operation that has no frames.</summary>
    public async Task CallAsync(TaskRequest request, CancellationToken cancellationToken)
    {
        await using TaskChannel channel = await OpenAsync(request, cancellationToken);
        await channel.ReadAsync(cancellationToken);
    }

    public Task CancelCommandAsync(string id, CancellationToken cancellationToken) =>
        OnNodeAsync(() => CallAsync(new TaskRequest { CancelCommand = id }, cancellationToken), cancellationToken);

    public Task CancelRunAsync(CancellationToken cancellationToken) =>
        UpdateAsync(calls.Sandboxes.CancelRunAsync(_reference, cancellationToken: cancellationToken));

    public Task RefreshAsync(ulong afterVersion, CancellationToken cancellationToken) =>
        UpdateAsync(
            calls.Sandboxes.GetSandboxAsync(
                new() { Sandbox = _reference, AfterVersion = afterVersion },
                cancellationToken: cancellationToken
            )
        );

    public async Task RenewAsync(
        Google.Protobuf.WellKnownTypes.Duration? lifetime,
        CancellationToken cancellationToken,
        bool resume = false
    )
    {
        long sent = calls.Time.GetTimestamp();
        var request = new RenewSandboxRequest
        {
            Sandbox = _reference,
            Lifetime = lifetime,
            Resume = resume,
        };
        await UpdateAsync(calls.Sandboxes.RenewSandboxAsync(request, cancellationToken: cancellationToken));
        OnRenewed(sent);
    }

    public async Task<SetAllowedDomainsResponse> SetAllowedDomainsAsync(AllowedDomains domains, CancellationToken cancellationToken)
    {
        try
        {
            var request = new SetAllowedDomainsRequest { Sandbox = _reference, Domains = { domains.Entries } };
            return await ApiCalls.CallAsync(calls.Sandboxes.SetAllowedDomainsAsync(request, cancellationToken: cancellationToken));
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
        {
            await RefreshAsync(0, cancellationToken);
            ThrowIfStopped();
            throw;
        }
    }

    public Task RemoveAsync(CancellationToken cancellationToken) =>
        ApiCalls.CallAsync(calls.Sandboxes.RemoveSandboxAsync(_reference, cancellationToken: cancellationToken));

    /// <summary>Runs a step whose failure must not mask the caller's result. The cluster's deadlines are the fallback.</summary>
    public async Task BestEffortAsync(Func<CancellationToken, Task> step)
    {
        using var timeout = new CancellationTokenSource(BestEffortTimeout, calls.Time);
        try
        {
            await step(timeout.Token);
        }
        catch (Exception e) when (e is SwarmException or OperationCanceledException or ObjectDisposedException)
        {
            System.Diagnostics.Activity.Current?.AddException(e);
        }
    }

    public async Task WaitForNodeAsync(IProgress<string>? progress, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        while (Info is { State: State.Pending, Generation: 0 })
        {
            progress?.Report($"Waiting for a node: {Info.Message}");
            await RefreshAsync(Info.Version, cancellationToken);
        }
    }

    /// <summary>Waits for a node, and delivers the input unless another caller already has.</summary>
    public async Task StartAsync(SandboxInput input, IProgress<string>? progress, CancellationToken cancellationToken)
    {
        await WaitForNodeAsync(progress, cancellationToken);
        SandboxInfo info = Info;
        bool hasResumed = info.CanSuspend && info.Generation > 0;
        if (info.State is State.Starting or State.Unreachable && !hasResumed)
        {
            await OnNodeAsync(SendAsync, cancellationToken);
        }

        async Task SendAsync()
        {
            await using TaskChannel channel = await OpenAsync(new TaskRequest { Start = true }, cancellationToken);
            while (await channel.ReadAsync(cancellationToken) is { } frame)
            {
                if (frame.Accepted)
                {
                    await channel.SendFilesAsync(input.Files.ToAsyncEnumerable(), cancellationToken);
                    await channel.SendInputAsync(input.StandardInput, cancellationToken);
                }
                else
                {
                    progress?.Report(frame.Progress);
                }
            }
        }
    }

    public async Task WaitUntilReadyAsync(CancellationToken cancellationToken)
    {
        if (Info.CanSuspend)
        {
            await ResumeAsync(cancellationToken);
            return;
        }

        while (Info.State != State.Running)
        {
            ThrowIfStopped();
            await RefreshAsync(Info.Version, cancellationToken);
        }
    }

    /// <summary>Retries an idempotent operation until the node answers, or the managers give up on the task.</summary>
    public async Task OnNodeAsync(Func<Task> operation, CancellationToken cancellationToken)
    {
        long outageStart = calls.Time.GetTimestamp();

        // Another handle may have revived it.
        if (Info is { CanSuspend: true, State: State.Lost })
        {
            await TryRefreshAsync(cancellationToken);
        }

        for (int failures = 1; ; failures++)
        {
            ThrowIfGone();

            // Without a container, its commands are only in its snapshot.
            if (Info is { CanSuspend: true, Generation: > 0, NodeId.Length: 0 })
            {
                await ResumeAsync(cancellationToken);
            }

            long attemptStart = calls.Time.GetTimestamp();
            try
            {
                await operation();
                return;
            }
            catch (SwarmException e) when (IsInterruption(e))
            {
                bool wasConnected = calls.Time.GetElapsedTime(attemptStart) > CallRetry.MaxWait;
                if ((await TryRefreshAsync(cancellationToken) && Info.State == State.Unreachable) || wasConnected)
                {
                    outageStart = calls.Time.GetTimestamp();
                }

                ThrowIfGone();
                ThrowIfNodeIsAway();
                if (calls.Time.GetElapsedTime(outageStart) > MaxUnexplainedOutage)
                {
                    throw;
                }
            }

            await Task.Delay(ExponentialBackoff.GetDelay(MinRetryDelay, MaxRetryDelay, failures), calls.Time, cancellationToken);
        }
    }

    /// <summary>Like <see cref="OnNodeAsync"/>, for an operation that needs the ID of a running task.</summary>
    public async Task OnRunningTaskAsync(Func<string, Task> operation, CancellationToken cancellationToken)
    {
        if (Info.CanSuspend)
        {
            await OnResumedTaskAsync(operation, cancellationToken);
            return;
        }

        await WaitUntilReadyAsync(cancellationToken);
        try
        {
            await OnNodeAsync(() => operation(Info.TaskId), cancellationToken);
        }
        catch (SwarmException e) when (e.Reason == TaskChannel.TaskStoppedReason)
        {
            await WaitForExitAsync(cancellationToken);
            ThrowIfStopped();
            throw new SandboxStoppedException($"{Name} has stopped", e);
        }
    }

    /// <summary>Like <see cref="OnRunningTaskAsync"/>, for reading files, which outlive the main program.</summary>
    public Task OnFilesAsync(Func<string, Task> operation, CancellationToken cancellationToken) =>
        Info.CanSuspend ? OnResumedTaskAsync(operation, cancellationToken) : OnNodeAsync(() => operation(Info.TaskId), cancellationToken);

    /// <summary>
    /// Waits for the node's exit report to reach the managers. Other changes, such as the node reconnecting, can arrive first.
    /// </summary>
    public async Task WaitForExitAsync(CancellationToken cancellationToken)
    {
        for (int polls = 0; polls < MaxExitPolls && Info.Exit is null; polls++)
        {
            await RefreshAsync(Info.Version, cancellationToken);
        }
    }

    /// <summary>Throws if there is no result to fetch from a node because the task was lost or never started.</summary>
    public void ThrowIfGone()
    {
        SandboxInfo info = Info;
        if (info.State == State.Lost || info.Exit?.Outcome == TaskExit.Types.Outcome.FailedToStart || info.NodeId.Length == 0)
        {
            ThrowIfStopped();
        }
    }

    public void ThrowIfStopped()
    {
        SandboxInfo info = Info;
        if (info.Exit is not { } exit)
        {
            return;
        }

        var outcome = (RunOutcome)exit.Outcome;
        string message = outcome switch
        {
            _ when info.IsRun => info.Message,
            RunOutcome.FailedToStart => $"{Name} failed to start: {info.Message}",
            _ when HasNeverStarted => $"{Name} stopped before it was ready: {info.Message}. Create it again",
            RunOutcome.NodeLost when RestoreAdvice is { } advice => $"{Name} is lost: {info.Message}. {advice}. To start over, remove it",
            RunOutcome.NodeLost => $"{Name} is lost: {info.Message}. Remove it to start a new one with this ID",
            RunOutcome.Exited =>
                $"{Name} has stopped because its main program exited with code {exit.ExitCode}. Check its logs, and remove it to start a new one with this ID",
            _ => $"{Name} has stopped: {info.Message}. Remove it to start a new one with this ID",
        };
        throw new SandboxStoppedException(message) { Outcome = outcome };
    }

    /// <summary>Refreshes the status if there is a leader. Nodes can be reached without one.</summary>
    public async Task<bool> TryRefreshAsync(CancellationToken cancellationToken)
    {
        try
        {
            await RefreshAsync(0, cancellationToken);
            return true;
        }
        catch (SwarmException e) when (CallRetry.IsUnavailable(e) || e.Code == SwarmErrorCode.DeadlineExceeded)
        {
            return false;
        }
    }

    public static bool IsInterruption(SwarmException error) =>
        (CallRetry.IsUnavailable(error) && error.Reason != StalledReason) || error.Reason == TaskChannel.TaskGoneReason;

    private void Update(SandboxInfo info)
    {
        lock (_gate)
        {
            // Responses can arrive out of order, and a stale one must not revive a lost sandbox.
            _info = info.Version >= _info.Version ? info : _info;
        }
    }

    private async Task UpdateAsync(Grpc.Core.AsyncUnaryCall<SandboxInfo> call)
    {
        try
        {
            Update(await ApiCalls.CallAsync(call));
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
        {
            throw new SandboxStoppedException($"{Name} was removed or has expired", e) { Outcome = RunOutcome.Canceled };
        }
    }
}
