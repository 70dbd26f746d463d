// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;

namespace Swarm.Raft;

/// <summary>
/// Sends application requests to other members, such as proposals forwarded to the leader. Also exchanges status reports, which work before
/// <see cref="Start"/> and with members that have not started or belong to another history.
/// </summary>
public sealed partial class TcpRaftTransport
{
    private readonly Dictionary<ulong, Stack<TcpPeerConnection>> _idleConnections = [];
    private Func<ReadOnlyMemory<byte>, CancellationToken, Task<ReadOnlyMemory<byte>>>? _onReport;

    /// <summary>
    /// Sends a request, at most once, to another member's <see cref="TcpRaftTransportOptions.OnRequest"/> handler. Up to 32 requests run
    /// concurrently, and the rest are queued.
    /// </summary>
    /// <param name="member">The id of the member.</param>
    /// <param name="request">The payload, up to <see cref="TcpRaftTransportOptions.MaxMessageBytes"/> bytes.</param>
    /// <param name="cancellationToken">Cancels the call, which has no built-in timeout. The request may still be executed.</param>
    /// <returns>The response.</returns>
    /// <exception cref="IOException">The member is unreachable and did not receive the request.</exception>
    /// <exception cref="RaftException">
    /// OutcomeUnknown: the connection failed before a response arrived, so the request may have been executed. Stopped: the transport was
    /// disposed.
    /// </exception>
    public async Task<ReadOnlyMemory<byte>> RequestAsync(
        ulong member,
        ReadOnlyMemory<byte> request,
        CancellationToken cancellationToken = default
    )
    {
        if (request.Length > Options.MaxMessageBytes)
        {
            throw new ArgumentException(
                $"the request of {request.Length} bytes exceeds the limit of {Options.MaxMessageBytes} bytes.",
                nameof(request)
            );
        }

        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _stop.Token);
        try
        {
            await _requests.WaitAsync(stop.Token);
            try
            {
                return await RequestOnceAsync(member, request, stop.Token);
            }
            finally
            {
                _requests.Release();
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new RaftException(RaftErrorCode.Stopped);
        }
    }

    /// <summary>Like <see cref="RequestAsync"/>, but never queues behind other requests. The caller limits size and concurrency.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public async Task<ReadOnlyMemory<byte>> ProbeAsync(ulong member, ReadOnlyMemory<byte> request, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _stop.Token);
        return await RequestOnceAsync(member, request, stop.Token);
    }

    private async Task<byte[]> RequestOnceAsync(ulong member, ReadOnlyMemory<byte> request, CancellationToken stop)
    {
        TcpPeerConnection? connection = TakeIdleConnection(member) ?? await OpenAsync(member, ConnectionKind.Requests, stop);
        try
        {
            byte[] response = await ExchangeAsync(connection, member, request, stop);
            if (TryPoolConnection(member, connection))
            {
                connection = null;
            }

            return response;
        }
        finally
        {
            if (connection is not null)
            {
                // Whatever broke or stalled this connection probably hit the idle ones too, and each would cost a retry to find out.
                connection.Dispose();
                CloseIdleConnections(member);
            }
        }
    }

    private async Task<byte[]> ExchangeAsync(
        TcpPeerConnection connection,
        ulong member,
        ReadOnlyMemory<byte> request,
        CancellationToken stop
    )
    {
        try
        {
            connection.Write(request.Span);
            await connection.FlushAsync(stop);
            return await connection.ReadAsync(Options.MaxMessageBytes, stop);
        }
        catch (Exception e) when (IsConnectionError(e))
        {
            stop.ThrowIfCancellationRequested();
            throw new RaftException(RaftErrorCode.OutcomeUnknown, member);
        }
    }

    /// <summary>Serves requests on the connection's own thread. <see cref="MaxConnections"/> bounds the number of these threads.</summary>
    private void ServeRequests(TcpPeerConnection connection, CancellationToken stop)
    {
        connection.AllowIdling();
        while (Options.OnRequest is { } respond)
        {
            byte[] request = connection.Read(Options.MaxMessageBytes);
#pragma warning disable RS0030 // An await would move this loop to the thread pool, which may be blocked.
            connection.Write(respond(request, stop).GetAwaiter().GetResult().Span);
#pragma warning restore RS0030
            connection.Flush();
        }
    }

    private async Task RespondAsync(
        TcpPeerConnection connection,
        Func<ReadOnlyMemory<byte>, CancellationToken, Task<ReadOnlyMemory<byte>>>? respond,
        CancellationToken stop
    )
    {
        while (respond is not null)
        {
            byte[] request = await connection.ReadAsync(Options.MaxMessageBytes, stop);
            connection.Write((await respond(request, stop)).Span);
            await connection.FlushAsync(stop);
        }
    }

    private TcpPeerConnection? TakeIdleConnection(ulong member)
    {
        lock (_gate)
        {
            while (
                _idleConnections.TryGetValue(member, out Stack<TcpPeerConnection>? idle) && idle.TryPop(out TcpPeerConnection? connection)
            )
            {
                if (!connection.IsClosed)
                {
                    return connection;
                }

                connection.Dispose();
            }
        }

        return null;
    }

    private bool TryPoolConnection(ulong member, TcpPeerConnection connection)
    {
        lock (_gate)
        {
            if (_disposed)
            {
                return false;
            }

            if (!_idleConnections.TryGetValue(member, out Stack<TcpPeerConnection>? idle))
            {
                idle = new Stack<TcpPeerConnection>();
                _idleConnections.Add(member, idle);
            }

            idle.Push(connection);
            return true;
        }
    }

    private void CloseIdleConnections(ulong member)
    {
        while (TakeIdleConnection(member) is { } connection)
        {
            connection.Dispose();
        }
    }

    private void CloseIdleConnections()
    {
        lock (_gate)
        {
            foreach (TcpPeerConnection connection in _idleConnections.Values.SelectMany(static idle => idle))
            {
                connection.Dispose();
            }

            _idleConnections.Clear();
        }
    }

    /// <summary>Gets the addresses of the members that have connected to this one.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IReadOnlyList<string> InboundAddresses
    {
        get
        {
            lock (_gate)
            {
                return [.. _reported.Values];
            }
        }
    }

    /// <summary>Starts listening, but serves only report requests until <see cref="Start"/> is called.</summary>
    /// <param name="respond">The handler for <see cref="RequestReportAsync"/> requests.</param>
    /// <exception cref="IOException">The address is in use, or does not belong to this machine.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void Open(Func<ReadOnlyMemory<byte>, CancellationToken, Task<ReadOnlyMemory<byte>>> respond)
    {
        _onReport = respond;
        Listen();
    }

    /// <summary>Sets the identity of this member. Call this before <see cref="Start"/>.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void Identify(ulong id, ulong history) => Options = Options with { Id = id, History = history };

    /// <summary>Requests a report from the given address.</summary>
    /// <returns>The response, or null if none was received.</returns>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public async Task<ReadOnlyMemory<byte>?> RequestReportAsync(string address, ReadOnlyMemory<byte> request, CancellationToken stop)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop, _stop.Token);
        limit.CancelAfter(Options.Timeout);
        try
        {
            var hello = new Hello(ConnectionKind.Reports, Options.Group, Options.History, Options.Id, 0, Options.AdvertisedAddress ?? "");
            using TcpPeerConnection connection = await TcpPeerConnection.OpenAsync(Options, address, hello, limit.Token);
            connection.Write(request.Span);
            await connection.FlushAsync(limit.Token);
            return await connection.ReadAsync(Options.MaxMessageBytes, limit.Token);
        }
        catch (Exception e) when (IsConnectionError(e))
        {
            stop.ThrowIfCancellationRequested();
            return null;
        }
    }

    private string DescribeHistories(in Hello hello) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"member {Options.Id} and member {hello.From} have different histories of the group '{Options.Group}': "
                + $"{Options.History:x} and {hello.History:x}. Their data has diverged. Determine which members have the correct data, "
                + $"then stop the others, delete their directories and restart them"
        );
}
