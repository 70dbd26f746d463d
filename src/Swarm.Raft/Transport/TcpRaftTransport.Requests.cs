// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Sends requests of the program to other members, for example to forward a proposal to the leader.</summary>
public sealed partial class TcpRaftTransport
{
    private readonly Dictionary<ulong, Stack<TcpPeerConnection>> _idleConnections = [];

    /// <summary>
    /// Sends a request to another member, which responds with its <see cref="TcpRaftTransportOptions.OnRequest"/>. The request is sent at
    /// most once. Up to 32 requests run at the same time, and further calls wait.
    /// </summary>
    /// <param name="member">The id of the member.</param>
    /// <param name="request">The request: any data of up to <see cref="TcpRaftTransportOptions.MaxMessageBytes"/> bytes.</param>
    /// <param name="cancellationToken">Ends the wait. The member may still execute the request.</param>
    /// <returns>The response.</returns>
    /// <exception cref="IOException">The member cannot be reached. It did not receive the request.</exception>
    /// <exception cref="RaftException">OutcomeUnknown: the connection failed before the response. The member may have executed the
    /// request. Stopped: this transport was disposed.</exception>
    public async Task<ReadOnlyMemory<byte>> RequestAsync(ulong member, ReadOnlyMemory<byte> request, CancellationToken cancellationToken = default)
    {
        if (request.Length > Options.MaxMessageBytes)
        {
            throw new ArgumentException($"the request has {request.Length} bytes, but only {Options.MaxMessageBytes} are allowed.", nameof(request));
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

    private async Task<byte[]> RequestOnceAsync(ulong member, ReadOnlyMemory<byte> request, CancellationToken stop)
    {
        TcpPeerConnection? connection = TakeIdleConnection(member) ?? await OpenAsync(member, ConnectionKind.Requests, stop);
        try
        {
            byte[] response = await ExchangeAsync(connection, member, request, stop);
            if (TryKeep(member, connection))
            {
                connection = null;
            }

            return response;
        }
        finally
        {
            connection?.Dispose();
        }
    }

    private async Task<byte[]> ExchangeAsync(TcpPeerConnection connection, ulong member, ReadOnlyMemory<byte> request, CancellationToken stop)
    {
        try
        {
            connection.Write(request.Span);
            await connection.FlushAsync(stop);
            return await connection.ReadAsync(Options.MaxMessageBytes, stop);
        }
        catch (Exception e) when (IsConnectionError(e) && !stop.IsCancellationRequested)
        {
            throw new RaftException(RaftErrorCode.OutcomeUnknown, member);
        }
    }

    private async Task RespondAsync(
        TcpPeerConnection connection, Func<ReadOnlyMemory<byte>, CancellationToken, Task<ReadOnlyMemory<byte>>>? respond, CancellationToken stop)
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
            while (_idleConnections.TryGetValue(member, out Stack<TcpPeerConnection>? idle) && idle.TryPop(out TcpPeerConnection? connection))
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

    private bool TryKeep(ulong member, TcpPeerConnection connection)
    {
        lock (_gate)
        {
            if (_disposed)
            {
                return false;
            }

            if (!_idleConnections.TryGetValue(member, out Stack<TcpPeerConnection>? idle))
            {
                _idleConnections.Add(member, idle = new Stack<TcpPeerConnection>());
            }

            idle.Push(connection);
            return true;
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
}
