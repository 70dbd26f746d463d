// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;

namespace Swarm.Raft;

/// <summary>
/// Connects group members over TCP, with optional mutual TLS. Each peer gets one connection for entries, one for other messages and one per
/// snapshot. All queues are bounded, and a slow or stopped peer does not affect the others. This class is thread-safe.
/// </summary>
/// <remarks>
/// Without <see cref="TcpRaftTransportOptions.Certificate"/>, anyone who can connect to <see cref="TcpRaftTransportOptions.Listen"/> can
/// read and modify the replicated state, so use only loopback addresses or a trusted network.
/// </remarks>
public sealed partial class TcpRaftTransport : IRaftTransport, IAsyncDisposable
{
    /// <summary>The base delay before retrying a failed connection.</summary>
    internal static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(50);

    private const int MaxConnections = 256;
    private const int MaxRequests = 32;
    private readonly Func<RaftAddresses> _addresses;
    private readonly Lock _gate = new();
    private readonly Dictionary<(ulong Id, bool Entries), TcpPeerLink> _links = [];
    private readonly Dictionary<ulong, string> _reported = [];
    private readonly ConcurrentDictionary<ulong, bool> _withoutAddress = [];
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

    /// <summary>Starts listening and delivering messages to the local member. Call this before <see cref="RaftNode.Start"/>.</summary>
    /// <param name="node">The local member.</param>
    /// <exception cref="ArgumentException">The member's id differs from <see cref="TcpRaftTransportOptions.Id"/>.</exception>
    /// <exception cref="IOException">The address is in use, or does not belong to this machine.</exception>
    /// <exception cref="InvalidOperationException">The transport was already started.</exception>
    public void Start(RaftNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        if (_node is not null)
        {
            throw new InvalidOperationException("The transport has already been started. Create a new instance to restart it.");
        }

        if (node.Id != Options.Id)
        {
            throw new ArgumentException(
                $"The transport has the id {Options.Id}, but the member has {node.Id}. Use the same id.",
                nameof(node)
            );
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
    /// Closes connections to removed members. Call this after each membership change. New connections are opened on demand.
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

                // Drain the queue first, because it may hold the messages that tell the member it was removed.
                link!.Complete();
            }
        }
    }

    /// <summary>Returns the members for which the last connection attempt failed.</summary>
    /// <returns>The ids, in ascending order. Members that have never been contacted are not included.</returns>
    public IReadOnlyList<ulong> GetUnreachableMembers()
    {
        lock (_gate)
        {
            return [.. _links.Where(static link => link.Value.HasFailed).Select(static link => link.Key.Id).Distinct().Order()];
        }
    }

    /// <summary>Stops listening and closes all connections. Call this before disposing the <see cref="RaftNode"/>.</summary>
    /// <returns>A task that completes when all background work has stopped.</returns>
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

    /// <summary>Returns a member's address, or null if it is unknown or the member was removed.</summary>
    internal string? FindAddress(ulong id)
    {
        RaftAddresses addresses = _addresses();
        lock (_gate)
        {
            // Prefer the address from the peer's handshake: it is more recent than the log's, and a new member has no log yet.
            return addresses.IsRemoved(id) ? null : _reported.GetValueOrDefault(id) ?? addresses.Find(id);
        }
    }

    /// <summary>Opens a connection to a member.</summary>
    /// <exception cref="IOException">The member is unreachable or rejected the connection.</exception>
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

    /// <summary>Returns whether a connection error shows that the peer is running, but has different settings or is not a member.</summary>
    internal static bool IsMisconfiguration(Exception? error) =>
        error is ConnectionRejectedException or AuthenticationException or FormatException;

    private void ReportMissingAddress(ulong id)
    {
        if (Node.Members.IsVoter(id) && !_addresses().IsRemoved(id) && _withoutAddress.TryAdd(id, true))
        {
            Report($"member {id} has no address. Add members with RaftAddresses.CreateChange, and pass each change to RaftAddresses.Apply");
        }
    }

    private TcpPeerLink? GetLink(ulong id, bool entries)
    {
        if (FindAddress(id) is null)
        {
            ReportMissingAddress(id);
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
            Report("Cannot start a thread for a peer connection. Raise the process's thread or memory limit.");
            return false;
        }
    }

    /// <summary>Runs work in the background. <see cref="DisposeAsync"/> cancels it and waits for it.</summary>
    private async Task RunAsync(Func<CancellationToken, Task> work)
    {
        if (TryEnter())
        {
            // Yield to avoid blocking the calling work queue.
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
            // The transport is stopping.
        }
#pragma warning disable CA1031 // An unexpected error must not end the process.
        catch (Exception e)
#pragma warning restore CA1031
        {
            Report($"Unexpected error in a peer connection: {e}");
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
