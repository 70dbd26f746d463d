// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;

namespace Swarm.Raft;

/// <summary>
/// Connects the members of a group over TCP, with or without mutual TLS. Each member has one connection for entries, one for all other
/// messages, and a separate connection for each snapshot. A slow or stopped member does not affect the others. All queues have limits.
/// Thread-safe.
/// </summary>
/// <remarks>
/// Without <see cref="TcpRaftTransportOptions.Certificate"/>, everyone who can connect to <see cref="TcpRaftTransportOptions.Listen"/> can
/// read and change the replicated state. Then use only loopback addresses or a network that you trust.
/// </remarks>
public sealed partial class TcpRaftTransport : IRaftTransport, IAsyncDisposable
{
    /// <summary>The delay after a failed connection, before the next attempt.</summary>
    internal static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(50);

    private const int MaxConnections = 256;
    private const int MaxRequests = 32;
    private readonly Func<RaftAddresses> _addresses;
    private readonly Lock _gate = new();
    private readonly Dictionary<(ulong Id, bool Entries), TcpPeerLink> _links = [];
    private readonly Dictionary<ulong, string> _reported = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _idle = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly SemaphoreSlim _requests = new(MaxRequests);
    private RaftNode? _node;
    private int _running = 1;
    private bool _disposed;

    /// <summary>Creates a transport. Pass it to the <see cref="RaftNode"/>, then call <see cref="Start"/>.</summary>
    /// <param name="addresses">Returns the current addresses from the state machine. It can be called from any thread.</param>
    /// <exception cref="ArgumentException">An option is not valid.</exception>
    public TcpRaftTransport(TcpRaftTransportOptions options, Func<RaftAddresses> addresses)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(addresses);
        options.Validate();
        Options = options;
        _addresses = addresses;
    }

    internal TcpRaftTransportOptions Options { get; private set; }

    /// <summary>Gets how long a message connection may be unresponsive before it is replaced.</summary>
    internal TimeSpan MaxSilence => TimeSpan.FromSeconds(Math.Max(1, Node.ElectionTimeout.TotalSeconds));

    internal RaftNode Node =>
        Volatile.Read(ref _node) ?? throw new InvalidOperationException("Call TcpRaftTransport.Start before RaftNode.Start.");

    /// <summary>
    /// Starts to listen, and passes received messages to the local member. Call this before <see cref="RaftNode.Start"/>.
    /// </summary>
    /// <param name="node">The local member.</param>
    /// <exception cref="IOException">The address is in use, or does not belong to this machine.</exception>
    /// <exception cref="InvalidOperationException">The transport was already started.</exception>
    public void Start(RaftNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        if (_node is not null)
        {
            throw new InvalidOperationException("The transport was already started. Create a new transport for each start.");
        }

        node.Inbox.AllowsInlining = true;
        Volatile.Write(ref _node, node);
        Listen();
    }

    /// <inheritdoc/>
    public void Send(ReadOnlySpan<RaftMessage> messages)
    {
        TcpPeerLink? previous = null;
        foreach (ref readonly RaftMessage message in messages)
        {
            if (GetLink(message.To, message.Type == MessageType.MsgApp) is not { } link || !link.TryAdd(message))
            {
                Node.ReportUnreachable(message.To);
            }
            else if (link != previous)
            {
                previous?.Flush();
                previous = link;
            }
        }

        previous?.Flush();
    }

    /// <summary>
    /// Closes the connections to removed members. Call this after each membership change. New connections are opened when there is a
    /// message to send.
    /// </summary>
    public void MembersChanged()
    {
        RaftAddresses addresses = _addresses();
        lock (_gate)
        {
            foreach ((ulong Id, bool Entries) key in _links.Keys.Where(k => addresses.IsRemoved(k.Id)).ToArray())
            {
                _links.Remove(key, out TcpPeerLink? link);
                _reported.Remove(key.Id);

                // The removed member may still need the waiting messages: they contain its own removal.
                link!.Complete();
            }
        }
    }

    /// <summary>Returns the members to which this member could not connect at the last attempt.</summary>
    /// <returns>The ids in ascending order. Members without an attempt are not included.</returns>
    public IReadOnlyList<ulong> GetUnreachableMembers()
    {
        lock (_gate)
        {
            return [.. _links.Where(static link => link.Value.HasFailed).Select(static link => link.Key.Id).Distinct().Order()];
        }
    }

    /// <summary>Stops to listen and closes all connections. Call this before you dispose the <see cref="RaftNode"/>.</summary>
    /// <returns>A task that ends when nothing of the transport runs.</returns>
    public async ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            if (_disposed)
            {
                return;
            }

            _disposed = true;
        }

        // Close the port first: followers probe it as soon as their connections drop.
        _listener?.Dispose();
        await _stop.CancelAsync();
        Exit();
        await _idle.Task;
        CloseIdleConnections();
    }

    internal void Report(string problem) => Options.OnProblem?.Invoke(problem);

    /// <summary>Returns the address of a member; null if it is unknown or the member was removed.</summary>
    internal string? FindAddress(ulong id)
    {
        RaftAddresses addresses = _addresses();
        lock (_gate)
        {
            // The address that a member reports about itself is newer than the one in the log. And a new member has no log yet.
            return addresses.IsRemoved(id) ? null : _reported.GetValueOrDefault(id) ?? addresses.Find(id);
        }
    }

    /// <summary>Opens a connection to a member.</summary>
    /// <exception cref="IOException">The member cannot be reached, or rejected the connection. The message contains its
    /// address.</exception>
    internal async Task<TcpPeerConnection> OpenAsync(ulong id, ConnectionKind kind, CancellationToken stop)
    {
        string address = FindAddress(id) ?? throw new IOException($"the address of member {id} is unknown");
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(Options.Timeout);
        try
        {
            var hello = new Hello(kind, Options.Group, Options.History, Options.Id, id, Options.AdvertisedAddress ?? "");
            return await TcpPeerConnection.OpenAsync(Options, address, hello, limit.Token);
        }
        catch (Exception e) when (IsConnectionError(e))
        {
            stop.ThrowIfCancellationRequested();
            string problem = e is OperationCanceledException ? $"no response within {Options.Timeout.TotalSeconds} s" : e.Message;
            throw new IOException($"{address}: {problem}", e);
        }
    }

    /// <summary>Opens a connection to a member without the thread pool. The token also closes the open connection.</summary>
    /// <exception cref="IOException">The member is unreachable, or rejected the connection.</exception>
    internal TcpPeerConnection Connect(ulong id, ConnectionKind kind, TimeSpan timeout, CancellationToken stop)
    {
        string address = FindAddress(id) ?? throw new IOException($"the address of member {id} is unknown");
        try
        {
            var hello = new Hello(kind, Options.Group, Options.History, Options.Id, id, Options.AdvertisedAddress ?? "");
            return TcpPeerConnection.Open(Options, address, hello, timeout < Options.Timeout ? timeout : Options.Timeout, stop);
        }
        catch (Exception e) when (IsConnectionError(e))
        {
            throw new IOException($"{address}: {e.Message}", e);
        }
    }

    /// <summary>Returns whether an exception is caused by the network or by the other side.</summary>
    internal static bool IsConnectionError(Exception error) =>
        error
            is IOException
                or SocketException
                or OperationCanceledException
                or AuthenticationException
                or FormatException
                or ObjectDisposedException;

    private TcpPeerLink? GetLink(ulong id, bool entries)
    {
        if (FindAddress(id) is null)
        {
            return null;
        }

        TcpPeerLink? link;
        lock (_gate)
        {
            if (_disposed)
            {
                return null;
            }

            if (_links.TryGetValue((id, entries), out link))
            {
                return link;
            }

            link = new TcpPeerLink(this, id);
            _links.Add((id, entries), link);
        }

        if (TryStartThread("send", link.Run))
        {
            return link;
        }

        lock (_gate)
        {
            _links.Remove((id, entries));
            return null;
        }
    }

    /// <summary>Reopens the heartbeat connection to a member, so that it cannot hide a path that no longer carries entries.</summary>
    internal void Reconnect(ulong id)
    {
        lock (_gate)
        {
            _links.GetValueOrDefault((id, false))?.Reconnect();
        }
    }

    /// <summary>Runs blocking work on a dedicated thread. <see cref="DisposeAsync"/> cancels it and waits for it.</summary>
    private bool TryStartThread(string name, Action<CancellationToken> work) => TryStartOnThread(name, stop =>
        {
            work(stop);
            return Task.CompletedTask;
        });

    /// <summary>Like <see cref="TryStartThread"/>, but the work leaves the thread at its first incomplete await.</summary>
    private bool TryStartOnThread(string name, Func<CancellationToken, Task> work)
    {
        if (!TryEnter())
        {
            return false;
        }

        try
        {
#pragma warning disable RS0030 // Raft messages must not wait for the thread pool.
            new Thread(() => _ = RunAndExitAsync(work)) { IsBackground = true, Name = $"raft-{Options.Id:x}-{name}" }.UnsafeStart();
#pragma warning restore RS0030
            return true;
        }
        catch (Exception e) when (e is OutOfMemoryException or ThreadStartException)
        {
            Exit();
            Report("Cannot start a thread for a connection between members. Raise the process's thread or memory limit.");
            return false;
        }
    }

    /// <summary>Runs work in the background. <see cref="DisposeAsync"/> cancels it and waits for it.</summary>
    private async Task RunAsync(Func<CancellationToken, Task> work)
    {
        if (TryEnter())
        {
            // The caller is a work queue of the member, and must not wait.
            await Task.Yield();
            await RunAndExitAsync(work);
        }
    }

    private bool TryEnter()
    {
        lock (_gate)
        {
            if (_disposed)
            {
                return false;
            }

            _running++;
            return true;
        }
    }

    private async Task RunAndExitAsync(Func<CancellationToken, Task> work)
    {
        try
        {
            await work(_stop.Token);
        }
        catch (OperationCanceledException)
        {
            // The transport stops.
        }
#pragma warning disable CA1031 // An unexpected error must not end the process.
        catch (Exception e)
#pragma warning restore CA1031
        {
            Report($"Unexpected error in the connection between members: {e}");
        }

        Exit();
    }

    private void Exit()
    {
        lock (_gate)
        {
            if (--_running > 0)
            {
                return;
            }
        }

        _idle.TrySetResult();
    }
}
