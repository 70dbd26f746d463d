// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Agent.Internal;
using Swarm.Agent.Tasks;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Agent.Requests;

/// <summary>
/// Keeps the node reachable while it has something to serve. Uses a separate connection because streams must outlive sessions, which depend
/// on a leader. Runs only in the agent's mailbox.
/// </summary>
#pragma warning disable CA1001 // The token source has no timer.
internal sealed partial class TaskStreamListener
#pragma warning restore CA1001
{
    private const uint MaxDials = 16_384;
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan GreetingTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RenewalInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan MinRetryDelay = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(5);

    private readonly string _nodeId;
    private readonly TaskSet _tasks;
    private readonly TaskStreamDispatcher _dispatcher;
    private readonly IRpcConnector _connector;
    private readonly ManagerPicker _managers;
    private readonly Mailbox _mailbox;
    private readonly Lazy<Mailbox> _transferMailbox;
    private readonly ILogger _logger;
    private readonly CancellationToken _stopping;
    private CancellationTokenSource? _loop;
    private string _preferred = "";
    private string _current = "";

    // Null until the first attempt to open a session has succeeded or failed.
    private bool? _hasSession;

    internal TaskStreamListener(
        SwarmAgentOptions options,
        TaskSet tasks,
        TaskStreamDispatcher dispatcher,
        IRpcConnector connector,
        ManagerPicker managers,
        IMailboxFactory mailboxes,
        Mailbox mailbox,
        ILogger logger,
        CancellationToken stopping
    )
    {
        _nodeId = options.NodeId;
        _tasks = tasks;
        _connector = connector;
        _managers = managers;
        _mailbox = mailbox;
        _logger = logger;
        _stopping = stopping;
        _dispatcher = dispatcher;

        // Bulk transfers must not delay heartbeats.
        _transferMailbox = new Lazy<Mailbox>(() => mailboxes.Create($"streams-{options.NodeId}"));

        var clock = new MonotonicClock(mailbox.Time);
        var idle = new MailboxTimer(mailbox, () => clock.Now, Update);
        tasks.Added += task =>
        {
            _dispatcher.TaskAdded(task.Id);
            Update();
        };
        tasks.Removed += id =>
        {
            _dispatcher.TaskRemoved(id);
            idle.Set(clock.Now + IdleTimeout);
        };
        stopping.Register(() =>
        {
            idle.Set(null);
            Update();
        });
    }

    /// <summary>Gets whether the node listens even without tasks, because it has images or reports its machine's usage.</summary>
    internal bool ListensWhenIdle { get; init; }

    internal Action<GatewayAccess> AccessReceived { get; init; } = static _ => { };

    private string LocalManagerAddress =>
        _managers.Peers.Where(p => p.Peer.NodeId == _nodeId).Select(static p => p.Peer.Address).FirstOrDefault("");

    private bool ShouldListen =>
        _hasSession is not null && !_stopping.IsCancellationRequested && (ListensWhenIdle || _tasks.Assigned.Any());

    internal void SessionOpened(string manager)
    {
        _hasSession = true;
        _preferred = manager;
        Restart();
    }

    internal void SessionLost()
    {
        if (_hasSession != false)
        {
            _hasSession = false;
            Restart();
        }
    }

    /// <summary>Moves to the node's own manager after a promotion, which doesn't end the session.</summary>
    internal void ManagersChanged()
    {
        string local = LocalManagerAddress;
        if (local.Length > 0 && local != _current)
        {
            Restart();
        }
    }

    private void Update()
    {
        if (_loop is null || !ShouldListen)
        {
            Restart();
        }
    }

    private void Restart()
    {
        _loop?.Cancel();
        _loop = ShouldListen ? new CancellationTokenSource() : null;
        if (_loop is { } loop)
        {
            _mailbox.Post(() => RunAsync(loop.Token));
        }
    }

    private async Task RunAsync(CancellationToken stop)
    {
        HashSet<string> excluded = [""];
        int failures = 0;
        while (!stop.IsCancellationRequested)
        {
            // A node that is a manager relays its own streams, so that they do not depend on another machine.
            string[] candidates =
            [
                .. _managers.Peers.Select(static p => p.Peer.Address).Prepend(_preferred).Prepend(LocalManagerAddress).Except(excluded),
            ];
            if (candidates.Length == 0)
            {
                return;
            }

            string manager = candidates[failures++ % candidates.Length];
            _current = manager;
            try
            {
                await ListenAsync(manager, () => failures = 0, stop);
            }
            catch (RpcException e) when (e.StatusCode == StatusCode.Unimplemented)
            {
                // SwarmKit managers do not support task streams.
                excluded.Add(manager);
                continue;
            }
            catch (Exception e)
            {
                LogInterrupted(_logger, ErrorText.Of(e));
            }

            await BoundedWait.DelayAsync(ExponentialBackoff.GetDelay(MinRetryDelay, MaxRetryDelay, failures + 1), _mailbox.Time, stop);
        }
    }

    private async Task ListenAsync(string manager, Action onGreeting, CancellationToken stop)
    {
        await using var connection = new SharedConnection(_connector.Connect(manager, SwarmAgentOptions.ManagerServerName));
        using var expiry = new CancellationTokenSource(GreetingTimeout, _mailbox.Time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(expiry.Token, stop);
        var client = new TaskStreams.TaskStreamsClient(connection.Invoker);
        using AsyncServerStreamingCall<TaskDial> call = client.Listen(new TaskListenRequest(), cancellationToken: end.Token);
        while (await call.ResponseStream.MoveNext(end.Token) && !stop.IsCancellationRequested)
        {
            onGreeting();
            if (call.ResponseStream.Current.Access is { } access)
            {
                AccessReceived(access);
            }

            if (_hasSession == false)
            {
                _preferred = manager;
            }

            // Heartbeats monitor only the session's manager. A stream to any other remote manager could fail silently, so renew it
            // periodically.
            bool isMonitored = manager == LocalManagerAddress || (_hasSession == true && manager == _preferred);
            expiry.CancelAfter(isMonitored ? Timeout.InfiniteTimeSpan : RenewalInterval);
            for (uint i = 0; i < Math.Min(call.ResponseStream.Current.Count, MaxDials); i++)
            {
                _mailbox.Observe(DialAsync(connection));
            }
        }
    }

    private async Task DialAsync(SharedConnection shared)
    {
        await using SharedConnection connection = shared.AddUser();
        Mailbox transfers = _transferMailbox.Value;
        TaskChannel channel;
        try
        {
            channel = await transfers.RunAsync(() => TaskChannel.AcceptAsync(connection.Invoker, transfers.Time, _stopping));
        }
        catch (Exception e)
        {
            LogInterrupted(_logger, ErrorText.Of(e));
            return;
        }

        using CancellationTokenRegistration registration = _stopping.Register(channel.Abort);
        await _dispatcher.ServeAsync(channel);
    }

    [LoggerMessage(
        EventId = 141,
        EventName = "TaskStreamInterrupted",
        Level = LogLevel.Debug,
        Message = "A task stream to a manager was interrupted: {Reason}"
    )]
    private static partial void LogInterrupted(ILogger logger, string reason);

    /// <summary>Stays open until the listener and every stream that it started have disposed it.</summary>
    private sealed class SharedConnection(IRpcConnection connection) : IAsyncDisposable
    {
        private int _users = 1;

        public CallInvoker Invoker => connection.Invoker;

        public SharedConnection AddUser()
        {
            _users++;
            return this;
        }

        public ValueTask DisposeAsync() => --_users == 0 ? connection.DisposeAsync() : ValueTask.CompletedTask;
    }
}
