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

        Volatile.Write(ref _node, node);
        Listen();
    }

    /// <inheritdoc/>
    public void Send(ReadOnlySpan<RaftMessage> messages)
    {
        foreach (ref readonly RaftMessage message in messages)
        {
            if (GetLink(message.To, message.Type == MessageType.MsgApp) is not { } link || !link.TryAdd(message))
            {
                Node.ReportUnreachable(message.To);
            }
        }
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

        await _stop.CancelAsync();
        _listener?.Dispose();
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
        catch (Exception e) when (IsConnectionError(e) && !stop.IsCancellationRequested)
        {
            string problem = e is OperationCanceledException ? $"no response within {Options.Timeout.TotalSeconds} s" : e.Message;
            throw new IOException($"{address}: {problem}", e);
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

        _ = RunAsync(link.RunAsync);
        return link;
    }

    /// <summary>Runs work in the background. <see cref="DisposeAsync"/> cancels it and waits for it.</summary>
    private async Task RunAsync(Func<CancellationToken, Task> work)
    {
        lock (_gate)
        {
            if (_disposed)
            {
                return;
            }

            _running++;
        }

        // The caller is a work queue of the member, and must not wait.
        await Task.Yield();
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
