// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Hosting;

namespace Swarm.Jobs;

// The calls of the application: commands, lists, and waits for the end of a job.
internal sealed partial class ClaimRunner
{
    private readonly ClaimWatchers _watchers = new();

    /// <summary>Gets the function that starts the node and this runner, if a call comes first. Its task completes after the start.</summary>
    public Func<Task> StartNode { get; init; } = static () => Task.CompletedTask;

    /// <summary>Gets how long a call waits for the first lease, while the application starts.</summary>
    public TimeSpan StartTimeout { get; init; }

    /// <summary>Gets the calls of the application that have waited for a long time. Thread-safe.</summary>
    public LongWaits Waits { get; } = new();

    /// <summary>Before the application has started, starts the node and waits for the cluster. Call it before each call. Thread-safe.</summary>
    /// <exception cref="SwarmException">The node cannot start.</exception>
    public Task WaitForStartAsync(CancellationToken cancellationToken)
    {
        if (_hasHadLease)
        {
            return Task.CompletedTask;
        }

        Task start = StartNode();
        return Mailbox.RunAsync(async () =>
        {
            // After a power failure, the other hosts can start much later. An error would end this application before they are there.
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
                throw new OperationCanceledException("The application was stopped while it waited for its cluster.");
            }
        });
    }

    /// <summary>Sends a command of the application. Thread-safe.</summary>
    /// <returns>The claim, if the command reads one.</returns>
    /// <exception cref="SwarmException">The leader has rejected the command, or did not respond.</exception>
    public async Task<Claim?> CallAsync(ClaimCommand command, CancellationToken cancellationToken) =>
        (await SendAsync(command, cancellationToken)).Claim;

    /// <summary>Does the same, and returns the whole result. After the start, commands are sent in the order of the calls.</summary>
    public async Task<ClaimResult> SendAsync(ClaimCommand command, CancellationToken cancellationToken)
    {
        await WaitForStartAsync(cancellationToken);
        var response = new TaskCompletionSource<ClaimResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        using CancellationTokenRegistration cancellation = cancellationToken.Register(() => response.TrySetCanceled(cancellationToken));
        Mailbox.Post(() => _calls.Add(command, response));
        return await response.Task;
    }

    /// <summary>Waits until a claim neither waits nor runs, or the caller has seen enough. The leader tells this host when to read it again. Thread-safe.</summary>
    /// <returns>The claim. Null if it does not exist.</returns>
    /// <exception cref="SwarmException">No leader has responded.</exception>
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
                if (claim is not { State: Claim.Types.State.Waiting or Claim.Types.State.Running } || isEnough(claim))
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

                // Only these callers can wait for themselves. To find that, the health check needs the present reason of the wait.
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
    /// <exception cref="SwarmException">No leader has responded.</exception>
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
                when (ManagerCalls.AsCallError(e) is { Reason: ClaimReasons.ClaimNotFound or ClaimReasons.WorkNotFound } error)
            {
                // This answer is final, but RetryAsync would treat it as an outage.
                notFound = error;
                return default!;
            }
        }
    }

    /// <summary>Sends a command whose result nobody needs. It is repeated until the leader responds. Thread-safe.</summary>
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
