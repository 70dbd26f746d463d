// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Manager;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Store;

namespace Swarm.Hosting;

/// <summary>
/// Listens on a manager's gossip port and proxies each Docker Engine to another engine. Routing decisions are left to
/// <see cref="WorkerIntroduction"/>.
/// </summary>
internal sealed class WorkerIntroducer : IAsyncDisposable
{
    // Cluster state may be stale right after startup, and a Docker Engine starting at the same time needs the port to be free.
    private static readonly TimeSpan OpenDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan AddressesValidity = TimeSpan.FromSeconds(10);

    private readonly WorkerIntroductionOptions _options;
    private readonly WorkerIntroduction _core;
    private readonly StoreWriter _writer;
    private readonly Mailbox _mailbox;
    private readonly IPAddress _address;
    private readonly ILogger _logger;
    private readonly ITimer _timer;
    private readonly CancellationTokenSource _stopping = new();
    private readonly ForwardedConnections _connections;
    private Task _following = Task.CompletedTask;
    private Task _accepting = Task.CompletedTask;
    private TcpListener? _listener;
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long? _addressesReadAt;
    private bool _isTimerSet;
    private bool _hasFailed;

    /// <summary>Creates an introducer. Call <see cref="Start()"/> to start it.</summary>
    /// <param name="options">The validated options.</param>
    /// <param name="writer">The manager's store.</param>
    /// <param name="mailbox">Serializes routing decisions.</param>
    /// <param name="address">The address on which the manager listens.</param>
    /// <param name="seed">The seed for shuffling workers.</param>
    /// <param name="logger">The logger.</param>
    public WorkerIntroducer(
        WorkerIntroductionOptions options,
        StoreWriter writer,
        Mailbox mailbox,
        IPAddress address,
        ulong seed,
        ILogger logger
    )
    {
        _options = options;
        _writer = writer;
        _mailbox = mailbox;
        _address = address;
        _logger = logger;
        _core = new WorkerIntroduction(options, seed);
        _connections = new ForwardedConnections(options, OpenAsync, CloseAsync, _stopping.Token);
        _timer = mailbox.Time.CreateTimer(
            static state => ((WorkerIntroducer)state!).OnTimer(),
            this,
            Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan
        );
    }

    /// <summary>
    /// Creates and starts a manager's introducer. In-memory and loopback-only managers are skipped, because they cannot have remote
    /// workers.
    /// </summary>
    /// <returns>The introducer, or null if none is needed.</returns>
    public static WorkerIntroducer? Start(NodeContext context, ManagerAddress address, SwarmManager manager)
    {
        bool isEnabled = context.Dependencies.Manager.IntroducesDockerWorkers;
        IPAddress listen = RpcAddress.ParseListen(address.Listen).Address;
        if (!isEnabled || context.Dependencies.Transport is not KestrelNodeTransport || IPAddress.IsLoopback(listen))
        {
            return null;
        }

        var introducer = new WorkerIntroducer(
            new WorkerIntroductionOptions(),
            manager.Writer,
            context.Dependencies.Mailboxes.Create("introduction"),
            listen,
            context.Dependencies.Seed,
            context.Logger
        );
        introducer.Start();
        return introducer;
    }

    /// <summary>Starts watching the cluster's nodes.</summary>
    public void Start() => _following = _mailbox.RunAsync(FollowAsync);

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _following;
        await _mailbox.InvokeAsync(() =>
        {
            CloseListener();
            return true;
        });
        await _accepting;
        await _connections.WaitAsync();
        await _timer.DisposeAsync();
        _stopping.Dispose();
    }

    private static IEnumerable<IPAddress> GetLocalAddresses()
    {
        try
        {
            return
            [
                .. NetworkInterface
                    .GetAllNetworkInterfaces()
                    .SelectMany(static i => i.GetIPProperties().UnicastAddresses)
                    .Select(static a => a.Address),
            ];
        }
        catch (NetworkInformationException)
        {
            // The network interfaces are changing. They will be read again later.
            return [];
        }
    }

    private async Task FollowAsync()
    {
        using FeedReader feed = _writer.Feed.Subscribe(ChangeFeed.DefaultCapacity, [ObjectKind.Node]);
        try
        {
            while (await feed.WaitAsync(_stopping.Token))
            {
                while (feed.TryRead(out FeedItem? item))
                {
                    Process(item);
                }

                UpdateListener();
                TaskCompletionSource changed = _changed;
                _changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                changed.SetResult();
            }
        }
        catch (OperationCanceledException)
        {
            // The manager is stopping.
        }
    }

    private void Process(FeedItem item)
    {
        if (item.IsReset)
        {
            _core.Reset(item.View.All<Node>());
        }

        foreach (StoreChange change in item.Changes)
        {
            _core.OnChanged(change);
        }
    }

    private void UpdateListener()
    {
        if (_core.HasWorkers && (_addressesReadAt is not { } last || _mailbox.Time.GetElapsedTime(last) > AddressesValidity))
        {
            _core.SetLocalAddresses(GetLocalAddresses());
            _addressesReadAt = _mailbox.Time.GetTimestamp();
        }

        if (!_core.MustListen)
        {
            CloseListener();
        }
        else if (_listener is null && !_isTimerSet)
        {
            SetTimer(OpenDelay);
        }
    }

    private void SetTimer(TimeSpan delay)
    {
        _isTimerSet = true;
        _timer.Change(delay, Timeout.InfiniteTimeSpan);
    }

    private void OnTimer() =>
        _mailbox.Post(() =>
        {
            _isTimerSet = false;
            if (_core.MustListen && _listener is null && !_stopping.IsCancellationRequested)
            {
                OpenListener();
            }
        });

    private void OpenListener()
    {
        var listener = new TcpListener(_address, _options.Port);
        try
        {
            if (_address.Equals(IPAddress.IPv6Any))
            {
                listener.Server.DualMode = true;
            }

            listener.Start();
        }
        catch (SocketException e)
        {
            listener.Dispose();
            if (!_hasFailed)
            {
                WorkerIntroducerLog.CannotListen(_logger, _options.Port, e.Message);
            }

            _hasFailed = true;
            SetTimer(RetryDelay);
            return;
        }

        _listener = listener;
        _hasFailed = false;
        WorkerIntroducerLog.Listening(_logger, _options.Port);

        // Keep the proxy I/O off the mailbox.
        _accepting = Task.Run(() => _connections.AcceptAsync(listener));
    }

    private void CloseListener()
    {
        if (_listener is { } open)
        {
            _listener = null;
            open.Dispose();
            WorkerIntroducerLog.Closed(_logger, _options.Port);
        }
    }

    // Returns null if the connection must be reset.
    private async Task<IReadOnlyList<IPAddress>?> OpenAsync(IPAddress caller, CancellationToken cancellationToken)
    {
        long start = _mailbox.Time.GetTimestamp();
        while (true)
        {
            (IntroductionResult result, IReadOnlyList<IPAddress> candidates, Task changed) = await _mailbox.InvokeAsync(() =>
            {
                IntroductionResult decision = _core.Open(caller, out IReadOnlyList<IPAddress> chosen);
                return (decision, chosen, _changed.Task);
            });
            TimeSpan remaining = _options.UnknownWorkerTimeout - _mailbox.Time.GetElapsedTime(start);
            if (result != IntroductionResult.Unknown || remaining <= TimeSpan.Zero)
            {
                return result == IntroductionResult.Accepted ? candidates : null;
            }

            try
            {
                await changed.WaitAsync(remaining, _mailbox.Time, cancellationToken);
            }
            catch (TimeoutException)
            {
                return null;
            }
        }
    }

    private Task CloseAsync(IPAddress caller) =>
        _mailbox.InvokeAsync(() =>
        {
            _core.Close(caller);
            return true;
        });
}

/// <summary>Log messages about introducing Docker Engines to each other. Event IDs and names are stable.</summary>
internal static partial class WorkerIntroducerLog
{
    [LoggerMessage(
        EventId = 60,
        Level = LogLevel.Information,
        Message = "this manager is listening on port {Port} to introduce the cluster's Docker Engines to each other"
    )]
    public static partial void Listening(ILogger logger, int port);

    [LoggerMessage(
        EventId = 61,
        Level = LogLevel.Information,
        Message = "this manager stopped listening on port {Port}: "
            + "a worker on this machine needs the port, or the cluster has no Docker Engines"
    )]
    public static partial void Closed(ILogger logger, int port);

    [LoggerMessage(
        EventId = 62,
        Level = LogLevel.Warning,
        Message = "cannot listen on port {Port} to introduce Docker Engines to each other: {Reason}. "
            + "Their networks work only if another manager can introduce them. "
            + "If a Docker Engine in another swarm is using the port, set SwarmManagerOptions.IntroducesDockerWorkers to false. "
            + "Retrying every 10 s"
    )]
    public static partial void CannotListen(ILogger logger, int port, string reason);
}
