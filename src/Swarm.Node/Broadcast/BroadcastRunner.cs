// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>
/// Receives broadcasts from every manager's relay and publishes through one of them. <see cref="Publish"/>, <see cref="Subscriptions"/> and
/// the <c>HostFeature</c> overrides are thread-safe. Other members must be used on the runner's mailbox.
/// </summary>
#pragma warning disable CA1001 // Stopping disposes the timer.
internal sealed class BroadcastRunner : HostFeature
#pragma warning restore CA1001
{
    public const string NeedsNode = "Broadcast and its backplanes require a node. Call AddSwarmNode as well.";

    // Gives other hosts time to discover a new manager before it publishes through its local relay.
    private static readonly TimeSpan LocalRelayDelay = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MaxTimeWithoutRelay = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan MaxStartTime = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan MaxStopTime = TimeSpan.FromSeconds(3);

    private readonly SwarmNode _node;
    private readonly long _started;
    private readonly List<RelayLink> _links = [];
    private readonly TaskCompletionSource _announced = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Action _flush;
    private RelayLink? _publisher;
    private ITimer? _timer;
    private TimeSpan _lastConnected;
    private TimeSpan _startBy;
    private TimeSpan _stopBy;
    private TimeSpan _awakeUntil;
    private bool _isAsleep;
    private TimeSpan _nextLog;
    private string _loggedProblem = "";
    private long _localIndex;
    private int _isFlushPosted;
    private volatile bool _isStopping;
    private volatile string _problem = "";

    private BroadcastRunner(SwarmNode node, IMailboxFactory mailboxes, string id, ILogger logger)
    {
        _node = node;
        Logger = logger;
        Mailbox = mailboxes.Create("broadcast");
        _started = Mailbox.Time.GetTimestamp();
        Outbox = new BroadcastOutbox(id, () => Now);
        Subscriptions = new Subscriptions(mailboxes, logger);
        Receiver = new ReceiverMachine(Subscriptions.Deliver, Subscriptions.ReportGap);
        _flush = Flush;
    }

    public Mailbox Mailbox { get; }

    public ILogger Logger { get; }

    public BroadcastOutbox Outbox { get; }

    public Subscriptions Subscriptions { get; }

    public ReceiverMachine Receiver { get; }

    public string Hostname => _node.Hostname;

    public TimeSpan Now => Mailbox.Time.GetElapsedTime(_started);

    /// <summary>Gets the number of established relay streams that this process has lost.</summary>
    public long Epoch { get; private set; }

    public bool IsStopping => _isStopping;

    public override IEnumerable<string> Problems
    {
        get
        {
            if (_problem is { Length: > 0 } problem)
            {
                yield return problem;
            }

            if (Subscriptions.BlockedTopic is { } topic)
            {
                yield return $"a subscriber to topic '{topic}' has not returned for 30 seconds. Move long-running work out of the callback";
            }
        }
    }

    private bool IsConnected => _links.Exists(static link => link.OpenSince is not null);

    public static BroadcastRunner Create(IServiceProvider services) =>
        new(
            services.GetService<SwarmNode>() ?? throw new InvalidOperationException(NeedsNode),
            services.GetRequiredService<IMailboxFactory>(),
            services.GetRequiredService<IIdGenerator>().NewId(),
            services.GetRequiredService<DeferredLoggerFactory>().CreateLogger<SwarmNode>()
        );

    public void Publish(BroadcastMessage message)
    {
        if (_isStopping)
        {
            throw new InvalidOperationException($"Cannot publish to topic '{message.Topic}' because the host has stopped.");
        }

        Outbox.Add(message);
        PostFlush();
    }

    public Task PaceAsync(int bytes, CancellationToken cancellationToken)
    {
        TimeSpan pause = Outbox.GetPause(bytes);
        return pause > TimeSpan.Zero ? Task.Delay(pause, Mailbox.Time, cancellationToken) : Task.CompletedTask;
    }

    // No one could notice the crash of a sender that no relay knows, so the host's startup waits until one does.
    public override Task OnNodeStartedAsync(CancellationToken cancellationToken)
    {
        Mailbox.Post(() =>
        {
            if (!_isStopping)
            {
                _lastConnected = Now;
                _startBy = Now + MaxStartTime;
                _timer = Mailbox.Time.CreateTimer(_ => Mailbox.Post(Tick), null, BroadcastLimits.Tick, BroadcastLimits.Tick);
                Tick();
            }
        });
        return _announced.Task;
    }

    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        Mailbox.Post(BeginShutdown);
        using CancellationTokenRegistration abort = cancellationToken.Register(() => Mailbox.Post(CompleteShutdown));
        await _stopped.Task;
    }

    public IRpcConnection Connect(string address) => _node.Lifecycle.Router.ConnectTo(address);

    /// <summary>
    /// Checks whether to publish through a relay. During shutdown all relays are used, because any of them may stop next.
    /// </summary>
    public bool PublishesThrough(RelayLink link) => link == _publisher || _isStopping;

    public void Receive(RelayResponse response)
    {
        if (response.Batches.Count > 0)
        {
            StayAwake();
        }

        TimeSpan now = Now;
        bool hasGap = response.HasDropped;
        foreach (BroadcastBatch summary in response.Dropped)
        {
            hasGap |= Receiver.ReceiveDropped(summary, response.Position.Relay, now);
        }

        if (hasGap)
        {
            Subscriptions.ReportGap("this host was disconnected or is too slow");
        }

        foreach (BroadcastBatch batch in response.Batches)
        {
            Receiver.Receive(batch, response.Position.Relay, now);
        }

        foreach (BroadcastBatch batch in response.Forwarded)
        {
            Receiver.ReceiveForwarded(batch, now);
        }

        Forward();
    }

    public void OnOpened(string relay, bool isResumed)
    {
        if (Epoch > 0)
        {
            StayAwake();
        }

        Receiver.OnRelayOpened(relay, isResumed, Now);
        SelectPublisher();
        _links.ForEach(static link => link.Send());
    }

    /// <summary>Called when a relay has this host's status. A local relay would crash with the host, so another one is preferred.</summary>
    public void OnAnnounced(RelayLink link)
    {
        if (!link.IsLocal || _links.Count == 1)
        {
            _announced.TrySetResult();
        }
    }

    /// <param name="link">The link whose stream has closed.</param>
    /// <param name="relay">The relay ID, or null if the relay never responded on this stream.</param>
    public void OnClosed(RelayLink link, string? relay)
    {
        StayAwake();
        if (relay is not null)
        {
            Epoch++;
            Receiver.OnRelayClosed(relay, Now);
            SelectPublisher();
            _links.ForEach(static other => other.Send());
        }

        if (link.Failures == 1 && _links.Contains(link))
        {
            link.Tick();
        }

        CompleteShutdownIfDone();
    }

    private static string DescribeUnreachable(List<RelayLink> links)
    {
        IEnumerable<string> managers = links.Select(static link => link.IsLocal ? "its local manager" : $"manager {link.Address}");
        return $"this host cannot reach {string.Join(" or ", managers)} ({links[^1].Problem})";
    }

    private void Forward()
    {
        foreach (RelayLink link in _links)
        {
            if (link.IsForwarder)
            {
                link.Send();
            }
        }
    }

    private void PostFlush()
    {
        if (Interlocked.Exchange(ref _isFlushPosted, 1) == 0)
        {
            Mailbox.Post(_flush);
        }
    }

    private void Flush()
    {
        StayAwake();
        Interlocked.Exchange(ref _isFlushPosted, 0);
        _publisher?.Send();
        List<BroadcastBatch> own = [];
        _localIndex = Outbox.Read(_localIndex, own);
        own.ForEach(batch => Receiver.Receive(batch, relay: null, Now));
        Forward();
        if (Outbox.HasMore(_localIndex))
        {
            PostFlush();
        }
    }

    private void Tick()
    {
        if (_stopped.Task.IsCompleted || _isAsleep)
        {
            return;
        }

        SyncRelayLinks();
        SelectPublisher();
        _links.ForEach(static link => link.Tick());
        Receiver.Tick(Now);

        // This is usual while a cluster is still electing its leader. A relay that stays away is reported below.
        if (Now >= _startBy && _announced.TrySetResult())
        {
            const string Problem = "other hosts haven't discovered this one yet, and would not notice lost broadcasts";
            BroadcastLog.BroadcastDegraded(Logger, LogLevel.Information, Problem);
        }

        _lastConnected = IsConnected ? Now : _lastConnected;
        _problem = FindProblem();
        if (_problem.Length == 0)
        {
            _loggedProblem = "";
        }
        else if (_problem != _loggedProblem && Now >= _nextLog)
        {
            _loggedProblem = _problem;
            _nextLog = Now + LogInterval;
            BroadcastLog.BroadcastDegraded(Logger, LogLevel.Warning, _problem);
        }

        CompleteShutdownIfDone();
        SleepIfIdle();
    }

    private void SleepIfIdle()
    {
        bool hasOnlyLocalLink = _links is [var only] && only.IsLocal && only.OpenSince is not null;
        bool isIdle = Now >= _awakeUntil && _problem.Length == 0 && hasOnlyLocalLink;
        if (isIdle && _node.Context.Quiescence.TrySleep(PostWake))
        {
            _isAsleep = true;
            _timer?.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }
    }

    // Ticks are needed until the buffered messages have expired and any gap has been reported.
    private void StayAwake()
    {
        _awakeUntil = Now + BroadcastLimits.Retention + BroadcastLimits.MaxSilence;
        Wake();
    }

    private void PostWake() => Mailbox.Post(Wake);

    private void Wake()
    {
        if (_isAsleep)
        {
            _isAsleep = false;
            _lastConnected = Now;
            _links.ForEach(static link => link.OnWoken());
            _timer?.Change(BroadcastLimits.Tick, BroadcastLimits.Tick);
        }
    }

    private string FindProblem()
    {
        if (Now - _lastConnected >= MaxTimeWithoutRelay)
        {
            string reason = _links.Count > 0 ? DescribeUnreachable(_links) : "this host has no known managers";
            return $"broadcasts are not reaching any other host: {reason}";
        }

        List<RelayLink> down = _links.FindAll(static link => link.OpenSince is null && !link.IsLocal && !link.IsUnsupported);
        if (Receiver.MissedHosts is { Count: > 0 } missed)
        {
            string reason =
                down.Count > 0 ? DescribeUnreachable(down) : "check the network between the sender and the managers, including its MTU";
            return $"broadcasts from {string.Join(", ", missed.Order(StringComparer.Ordinal))} are not arriving: {reason}";
        }

        down.RemoveAll(link => Now - link.LastResponse < MaxTimeWithoutRelay);
        if (down.Count > 0 && _links.Exists(static link => link.IsDetour))
        {
            return $"broadcasts are taking a detour: {DescribeUnreachable(down)}";
        }

        // The node's health check already reports managers that are unreachable cluster-wide. When one returns, its link needs a moment.
        down.RemoveAll(link =>
            Now - link.LastMissing < BroadcastLimits.MaxSilence || !_node.Lifecycle.Managers.Addresses.Values.Contains(link.Address)
        );
        return down.Count > 0 ? $"broadcasts may be missing: {DescribeUnreachable(down)}" : "";
    }

    private void SyncRelayLinks()
    {
        IEnumerable<string> others = _node.Lifecycle.Managers.Others;
        List<string> wanted = [.. _node.Manager is null ? others : others.Prepend("")];

        // Keep open links, since a departing manager may still have messages for this host and will close the stream itself.
        foreach (RelayLink former in _links.FindAll(link => link.OpenSince is null && !wanted.Contains(link.Address)))
        {
            former.Close();
            _links.Remove(former);
        }

        _links.AddRange([.. wanted.Except(_links.Select(static link => link.Address)).Select(address => new RelayLink(this, address))]);
        foreach (RelayLink link in _links.Where(link => _node.Lifecycle.Managers.Missing.Contains(link.Address)))
        {
            link.LastMissing = Now;
        }
    }

    // Prefer the local relay, which saves a hop. Otherwise keep the current one, because switching resends recent messages.
    private void SelectPublisher()
    {
        RelayLink? own = _links.Find(link => link.IsLocal && Now - link.OpenSince >= LocalRelayDelay);
        RelayLink? current = _publisher?.OpenSince is null ? null : _publisher;
        _publisher = own ?? current ?? _links.Where(static link => link.OpenSince is not null).MinBy(static link => link.OpenSince);
    }

    private void BeginShutdown()
    {
        StayAwake();
        if (!_isStopping)
        {
            _isStopping = true;
            _announced.TrySetResult();
            _stopBy = Now + MaxStopTime;
            Subscriptions.DisposeAll();
            _links.ForEach(static link => link.Tick());
            CompleteShutdownIfDone();
        }
    }

    private void CompleteShutdownIfDone()
    {
        // Once a remote relay has all our messages, don't delay shutdown for a manager that may be down.
        bool isHandedOver = _links.Exists(static link => link.HasEnded && !link.IsLocal);
        bool isWaiting = IsConnected || (!isHandedOver && _links.Exists(static link => !link.HasEnded && link.Failures < 2));
        if (_isStopping && (!isWaiting || Now >= _stopBy))
        {
            CompleteShutdown();
        }
    }

    private void CompleteShutdown()
    {
        _timer?.Dispose();
        List<RelayLink> links = [.. _links];
        _links.Clear();
        links.ForEach(static link => link.Close());
        _stopped.TrySetResult();
    }
}
