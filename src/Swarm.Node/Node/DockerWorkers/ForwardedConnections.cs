// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Net;
using System.Net.Sockets;
using Swarm.Manager;

namespace Swarm.Hosting;

/// <summary>A TCP proxy that forwards each connection to one of several addresses. Thread-safe.</summary>
/// <param name="options">The port and the limits.</param>
/// <param name="open">
/// Returns the destinations for a caller in order of preference, or null to reset the connection. Every non-null result is paired with a
/// call to <paramref name="close"/>.
/// </param>
/// <param name="close">Called when the connection closes.</param>
/// <param name="stopping">Aborts all connections.</param>
internal sealed class ForwardedConnections(
    WorkerIntroductionOptions options,
    Func<IPAddress, CancellationToken, Task<IReadOnlyList<IPAddress>?>> open,
    Func<IPAddress, Task> close,
    CancellationToken stopping
)
{
    private const int BufferBytes = 64 * 1024;
    private static readonly TimeSpan AcceptRetryDelay = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private readonly HashSet<Task> _connections = [];

    /// <summary>Accepts connections until the listener is closed.</summary>
    /// <param name="listener">A started listener.</param>
    public async Task AcceptAsync(TcpListener listener)
    {
        while (true)
        {
            try
            {
                Add(await listener.AcceptSocketAsync(stopping));
            }
            catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException or InvalidOperationException)
            {
                return;
            }
            catch (SocketException e)
                when (e.SocketErrorCode is SocketError.OperationAborted or SocketError.Interrupted or SocketError.InvalidArgument)
            {
                return;
            }
            catch (SocketException)
            {
                // The listener is still usable after errors such as too many open files.
                await Task.Delay(AcceptRetryDelay, CancellationToken.None);
            }
        }
    }

    /// <summary>Waits for all connections to close.</summary>
    public Task WaitAsync()
    {
        lock (_gate)
        {
            return Task.WhenAll(_connections);
        }
    }

    private void Add(Socket caller)
    {
        lock (_gate)
        {
            // This count includes callers that have not been identified yet.
            if (_connections.Count >= 2 * options.MaxConnections)
            {
                Reset(caller);
                return;
            }

            Task serving = Task.Run(() => ServeAsync(caller), CancellationToken.None);
            _connections.Add(serving);
            _ = serving.ContinueWith(Remove, CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Default);
        }
    }

    private void Remove(Task ended)
    {
        lock (_gate)
        {
            _connections.Remove(ended);
        }
    }

    // A TCP reset fails fast, whereas silently dropping the connection would stall Docker Engine startup for 10 seconds.
    private static void Reset(Socket socket)
    {
        try
        {
            socket.LingerState = new LingerOption(true, 0);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The other side has already closed the connection.
        }

        socket.Dispose();
    }

    private async Task ServeAsync(Socket caller)
    {
        try
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(stopping);
            limit.CancelAfter(options.MaxDuration);
            IPAddress address = ((IPEndPoint)caller.RemoteEndPoint!).Address;
            address = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
            if (await open(address, limit.Token) is not { } candidates)
            {
                Reset(caller);
                return;
            }

            try
            {
                await ForwardAsync(caller, candidates, limit.Token);
            }
            finally
            {
                await close(address);
            }
        }
        catch (Exception e) when (e is SocketException or IOException or OperationCanceledException or ObjectDisposedException)
        {
            Reset(caller);
        }
    }

    private async Task ForwardAsync(Socket caller, IReadOnlyList<IPAddress> candidates, CancellationToken cancellationToken)
    {
        foreach (IPAddress candidate in candidates)
        {
            using var worker = new Socket(candidate.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            if (await TryConnectAsync(worker, new IPEndPoint(candidate, options.Port), cancellationToken))
            {
                await Task.WhenAll(CopyAsync(caller, worker, cancellationToken), CopyAsync(worker, caller, cancellationToken));
                caller.Dispose();
                return;
            }
        }

        Reset(caller);
    }

    private async Task<bool> TryConnectAsync(Socket socket, IPEndPoint address, CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(options.ConnectTimeout);
        try
        {
            await socket.ConnectAsync(address, limit.Token);
            return true;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return false;
        }
    }

    private async Task CopyAsync(Socket from, Socket to, CancellationToken cancellationToken)
    {
        byte[] buffer = ArrayPool<byte>.Shared.Rent(BufferBytes);
        try
        {
            long total = 0;
            for (int read; (read = await from.ReceiveAsync(buffer.AsMemory(), cancellationToken)) > 0; )
            {
                total += read;
                if (total > options.MaxBytes)
                {
                    throw new IOException($"more than {options.MaxBytes} bytes");
                }

                for (int sent = 0; sent < read; )
                {
                    sent += await to.SendAsync(buffer.AsMemory(sent, read - sent), cancellationToken);
                }
            }

            to.Shutdown(SocketShutdown.Send);
        }
        catch
        {
            // Resetting both sockets also aborts the copy in the other direction.
            Reset(from);
            Reset(to);
            throw;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }
}
