// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Hosting;

namespace Swarm.Jobs;

// Application-facing calls: sending commands, listing claims and waiting for jobs to finish.
internal sealed partial class ClaimRunner
{
    private readonly ClaimWatchers _watchers = new();

    /// <summary>Gets the delegate that starts the node and this runner on demand. Its task completes once they have started.</summary>
    public Func<Task> StartNode { get; init; } = static () => Task.CompletedTask;

    /// <summary>Gets how long a call waits for the first lease during application startup.</summary>
    public TimeSpan StartTimeout { get; init; }

    /// <summary>Gets the application calls that have been waiting for a long time. Thread-safe.</summary>
    public LongWaits Waits { get; } = new();

    /// <summary>
    /// During application startup, starts the node and waits for the cluster. Await this before calling the leader. Thread-safe.
    /// </summary>
    /// <exception cref="SwarmException">The node failed to start.</exception>
    public Task WaitForStartAsync(CancellationToken cancellationToken)
    {
        if (_hasHadLease)
        {
            return Task.CompletedTask;
        }

        Task start = StartNode();
        return Mailbox.RunAsync(async () =>
        {
            // After a power failure, other hosts may come up much later. Keep waiting, because an error would terminate the application.
            while (!_hasHadLease && !HostStarted.IsCancellationRequested && !IsStopping && !start.IsFaulted)
            {
                if (_phase == Phase.Running && _clock.Now - _startedAt >= StartTimeout)
                {
                    return;
                }

                await Task.Delay(CheckInterval, Mailbox.Time, cancellationToken);
            }

            await (start.IsFaulted ? start : Task.CompletedTask);
            if (!_hasHadLease && IsStopping && !HostStarted.IsCancellationRequested)
            {
                throw new OperationCanceledException("The application was stopped while waiting for its cluster.");
            }
        });
    }

    /// <summary>Sends an application command to the leader. Thread-safe.</summary>
    /// <returns>The claim, if the command reads one.</returns>
    /// <exception cref="SwarmException">The leader rejected the command or did not respond.</exception>
    public async Task<Claim?> CallAsync(ClaimCommand command, CancellationToken cancellationToken) =>
        (await SendAsync(command, cancellationToken)).Claim;

    /// <inheritdoc cref="ClaimOutbox.RejectIfOverloaded"/>
    public SwarmException? RejectIfOverloaded()
    {
        SwarmException? error = _calls.RejectIfOverloaded();

        // The callers that flood a queue often ignore their results. Log at powers of ten, which needs neither a clock nor a lock.
        long count = error is null ? 0 : Interlocked.Increment(ref _rejectedJobs);
        if (count > 0 && double.IsInteger(Math.Log10(count)))
        {
            ClaimLog.JobsRejected(Logger, count);
        }

        return error;
    }

    /// <summary>Sends a command and returns the full result. After startup, commands are sent in call order. Thread-safe.</summary>
    public async Task<ClaimResult> SendAsync(ClaimCommand command, CancellationToken cancellationToken)
    {
        await WaitForStartAsync(cancellationToken);
        var response = new TaskCompletionSource<ClaimResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        using CancellationTokenRegistration cancellation = cancellationToken.Register(() => response.TrySetCanceled(cancellationToken));
        Mailbox.Post(() => _calls.Add(command, response));
        return await response.Task;
    }

    /// <summary>
    /// Waits until a claim is no longer waiting or running, or satisfies <c>isEnough</c>. Rereads it when notified by the leader.
    /// Thread-safe.
    /// </summary>
    /// <returns>The claim, or null if it does not exist.</returns>
    /// <exception cref="SwarmException">No leader responded.</exception>
    public async Task<Claim?> WaitForEndAsync(string work, string key, Func<Claim, bool> isEnough, CancellationToken cancellationToken)
    {
        ClaimRun? caller = ClaimRun.Current;
        long started = ApplicationTime.GetTimestamp();
        object call = new();
        try
        {
            while (true)
            {
                using ClaimWatchers.Watcher watcher = _watchers.Add(ClaimIds.Of(work, key));
                Claim? claim = await CallAsync(
                    new ClaimCommand
                    {
                        Work = work,
                        Key = key,
                        Watch = new(),
                    },
                    cancellationToken
                );
                if (claim?.State is not (Claim.Types.State.Waiting or Claim.Types.State.Running) || isEnough(claim))
                {
                    return claim;
                }

                if (claim.Work != work)
                {
                    // The job is stored under another name of its kind, and the leader's notification uses that name.
                    work = claim.Work;
                    continue;
                }

                if (ApplicationTime.GetElapsedTime(started) >= LongWaits.MinTime)
                {
                    Waits.Set(call, caller, claim);
                }

                // Only job handlers and startup code can deadlock here. Poll so that the health check knows why the claim is currently
                // waiting.
                bool canBlockItself = caller is not null || !HostStarted.IsCancellationRequested;
                using ITimer? recheck = canBlockItself
                    ? ApplicationTime.CreateTimer(_ => watcher.Wake(), null, LongWaits.MinTime, Timeout.InfiniteTimeSpan)
                    : null;
                await watcher.WaitAsync(cancellationToken);
            }
        }
        finally
        {
            Waits.Remove(call);
        }
    }

    /// <summary>Lists claims. Thread-safe.</summary>
    /// <exception cref="SwarmException">No leader responded.</exception>
    public async Task<List<Claim>> ListAsync(ListClaimsRequest request, CancellationToken cancellationToken)
    {
        await WaitForStartAsync(cancellationToken);
        return await Mailbox.RunAsync(() => RetryAsync(route => ReadListAsync(route, request, cancellationToken), cancellationToken));
    }

    /// <summary>Makes a read-only call to the leader. Thread-safe.</summary>
    /// <exception cref="SwarmException">The leader rejected the call, or did not respond.</exception>
    public async Task<T> QueryAsync<T>(Func<CallInvoker, CallOptions, AsyncUnaryCall<T>> read, CancellationToken cancellationToken)
    {
        await WaitForStartAsync(cancellationToken);
        SwarmException? notFound = null;
        T response = await Mailbox.RunAsync(() => RetryAsync<T>(ReadAsync, cancellationToken));
        return notFound is null ? response : throw notFound;

        async Task<T> ReadAsync(ClaimRoute route)
        {
            using var end = CancellationTokenSource.CreateLinkedTokenSource(route.Closing, cancellationToken);
            using AsyncUnaryCall<T> call = read(route.Connection.Invoker, new CallOptions(cancellationToken: end.Token));
            try
            {
                return await call;
            }
            catch (Exception e)
                when (ManagerCalls.AsCallError(e) is { } error && error.Reason is ClaimReasons.ClaimNotFound or ClaimReasons.WorkNotFound)
            {
                // This answer is final, but RetryAsync would treat it as an outage.
                notFound = error;
                return default!;
            }
        }
    }

    /// <summary>Sends a fire-and-forget command, retrying until the leader responds. Thread-safe.</summary>
    public void Report(ClaimCommand command) => Mailbox.Post(() => Reports.Report(command));

    private static async Task<List<Claim>> ReadListAsync(ClaimRoute route, ListClaimsRequest request, CancellationToken cancellationToken)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(route.Closing, cancellationToken);
        using AsyncServerStreamingCall<ListClaimsResponse> call = route.Client.List(request, cancellationToken: end.Token);
        var claims = new List<Claim>();
        while (await call.ResponseStream.MoveNext(end.Token))
        {
            claims.AddRange(call.ResponseStream.Current.Claims);
        }

        return claims;
    }
}
