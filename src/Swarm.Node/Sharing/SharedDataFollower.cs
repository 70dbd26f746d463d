// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>
/// Keeps a local copy of the Data Protection keys or of one shared config up to date. Starts after the node. Thread-safe.
/// </summary>
#pragma warning disable CA1001 // A host can stop its services after it has disposed them. The token source has no timer.
internal abstract class SharedDataFollower : HostFeature
#pragma warning restore CA1001
{
    /// <summary>How long the application waits for the cluster. Long enough to cover a leader election.</summary>
    protected static readonly TimeSpan ClusterWaitTimeout = ManagerCalls.MaxOutage;

    // A manager responds to a long poll within 12 seconds.
    private static readonly TimeSpan PollTimeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(20);

    private readonly TaskCompletionSource _loaded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stop = new();
    private readonly SwarmNode _node;
    private readonly IMailboxFactory _mailboxes;
    private readonly Mailbox _mailbox;
    private volatile SharedDataCopy? _copy;
    private volatile string _problem = "";
    private Task _following = Task.CompletedTask;
    private Task? _startWait;
    private bool _isFailing;

    /// <summary>Initializes a new instance.</summary>
    /// <param name="services">The application's service provider.</param>
    /// <param name="config">The config name, or empty for the Data Protection keys.</param>
    protected SharedDataFollower(IServiceProvider services, string config)
    {
        Config = config;
        _node = services.GetRequiredService<SwarmNode>();
        _mailboxes = services.GetRequiredService<IMailboxFactory>();
        _mailbox = _mailboxes.Create("sharing");
        Logger = services.GetRequiredService<ILogger<SwarmNode>>();
        IsInspected = services.GetService<InspectionTool>() is not null;
    }

    public string Subject => Config.Length == 0 ? "the Data Protection keys" : $"the config {Config}";

    /// <summary>Gets the latest data from the cluster, or null until the first read succeeds.</summary>
    public SharedDataCopy? Copy => _copy;

    /// <summary>Gets a task that completes when the initial data has been loaded.</summary>
    public Task Loaded => _loaded.Task;

    public override IEnumerable<string> Problems => _problem is { Length: > 0 } problem ? [problem] : [];

    internal override IEnumerable<string> Failures
    {
        get
        {
            if (_node.Context.IsReservedWorker)
            {
                return
                [
                    $"this node is reserved, so it does not receive {Subject}. Don't register shared keys or configs on reserved nodes",
                ];
            }

            return Loaded.IsCompleted ? [] : [$"this host has not loaded {Subject} yet"];
        }
    }

    /// <summary>Gets whether the application is only being inspected by a tool, in which case no data will arrive.</summary>
    public bool IsInspected { get; }

    protected string Config { get; }

    protected ILogger Logger { get; }

    protected TimeProvider Time => _mailbox.Time;

    internal override Task StartAsync(CancellationToken cancellationToken)
    {
        _following = _mailbox.RunAsync(FollowAsync);
        _mailbox.Observe(_following);

        // Don't hold up the web server while the node is waiting for other machines, so that the health check can report which ones.
        return _node.Status.Phase == SwarmNodePhase.Running ? StartedAsync(cancellationToken) : Task.CompletedTask;
    }

    internal override Task StartedAsync(CancellationToken cancellationToken) => _startWait ??= WaitForAsync(Loaded, cancellationToken);

    public override Task StopAsync(CancellationToken cancellationToken)
    {
        _mailbox.Post(() => _stop.Cancel());
        return WaitForAsync(_following, cancellationToken);
    }

    /// <summary>Waits up to <see cref="ClusterWaitTimeout"/> for a condition to become true. Does not throw.</summary>
    /// <returns>Whether the condition was met.</returns>
    public async Task<bool> WaitUntilAsync(Func<bool> condition, CancellationToken cancellationToken)
    {
        long started = Time.GetTimestamp();
        while (
            !condition() && !IsInspected && Time.GetElapsedTime(started) < ClusterWaitTimeout && !cancellationToken.IsCancellationRequested
        )
        {
            await Task.Delay(CheckInterval, Time, CancellationToken.None);
        }

        return condition();
    }

    /// <summary>Stores a key in the cluster.</summary>
    /// <param name="key">The key XML.</param>
    /// <param name="onlyIfVersion">
    /// The key set version that the cluster must have for the key to be stored, or empty to store it unconditionally.
    /// </param>
    /// <exception cref="SwarmException">The key was rejected, or no leader responded.</exception>
    public Task AddKeyAsync(ByteString key, string onlyIfVersion) =>
        _mailbox.RunAsync(async () =>
        {
            var request = new AddSharedKeyRequest { Data = key, OnlyIfVersion = onlyIfVersion };
            await _node.Lifecycle.Router.CallAsync(
                (invoker, end) => new SharedKeys.SharedKeysClient(invoker).AddAsync(request, cancellationToken: end).ResponseAsync,
                CallTimeout,
                _stop.Token
            );
        });

    /// <summary>
    /// Passes the data to the application. Called after each change and otherwise about every ten seconds, never concurrently.
    /// </summary>
    protected abstract Task ApplyAsync(SharedDataCopy copy, bool isNew);

    protected void SetLoaded() => _loaded.TrySetResult();

    protected void SetProblem(string problem, Exception? error = null)
    {
        if (problem.Length > 0 && problem != _problem)
        {
            SharingLog.SharedDataUnusable(Logger, problem, error);
        }

        _problem = problem;
    }

    /// <summary>Runs application code off the mailbox, because it may block.</summary>
    protected async Task<T> RunApplicationCodeAsync<T>(Func<T> code)
    {
        T? result = default;
        await _mailboxes.RunApplicationCodeAsync("shared-data", () =>
        {
            result = code();
            return Task.CompletedTask;
        });
        return result!;
    }

    // Returns without throwing on timeout, cancellation or failure.
    private async Task WaitForAsync(Task task, CancellationToken cancellationToken)
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using ITimer timer = Time.CreateTimer(_ => ended.TrySetResult(), null, ClusterWaitTimeout, Timeout.InfiniteTimeSpan);
        using CancellationTokenRegistration cancellation = cancellationToken.Register(() => ended.TrySetResult());
        _mailbox.Post(async () =>
        {
            await task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            ended.TrySetResult();
        });
        await ended.Task;
    }

    private async Task FollowAsync()
    {
        try
        {
            while (!_stop.IsCancellationRequested)
            {
                if (_node.Context.IsReservedWorker)
                {
                    await Task.Delay(PollTimeout, Time, _stop.Token);
                    continue;
                }

                bool isNew = await PollAsync();
                if (_copy is { } copy)
                {
                    await ApplyAsync(copy, isNew);
                }
            }
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The application keeps using its local copy until it exits.
        }
    }

    // Returns whether the copy has changed.
    private async Task<bool> PollAsync()
    {
        string known = _copy?.Version ?? "";
        TimeSpan timeout = _copy is null ? CallTimeout : PollTimeout;
        try
        {
            SharedDataCopy read = await _node.Lifecycle.Router.CallAsync(
                (invoker, end) => ReadAsync(invoker, known, end),
                timeout,
                _stop.Token
            );
            _isFailing = false;
            if (read.Version != known)
            {
                _copy = read;
                return true;
            }
        }
        catch (SwarmException e)
        {
            if (!_isFailing)
            {
                SharingLog.SharedDataNotRead(Logger, Subject, e.Message);
            }

            _isFailing = true;
        }

        return false;
    }

    private async Task<SharedDataCopy> ReadAsync(CallInvoker invoker, string knownVersion, CancellationToken end)
    {
        var request = new ReadSharedDataRequest { Config = Config, KnownVersion = knownVersion };
        using AsyncServerStreamingCall<SharedDataCopy> call = new SharedData.SharedDataClient(invoker).Read(
            request,
            cancellationToken: end
        );
        SharedDataCopy? copy = null;
        while (await call.ResponseStream.MoveNext(end))
        {
            copy = call.ResponseStream.Current;
        }

        return copy ?? throw new SwarmException(SwarmErrorCode.Unavailable, "the manager completed the call without a response");
    }
}
