// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Rpc.Internal;

namespace Swarm.Gateway.Serving;

/// <summary>
/// Connects to a task. A balancer selects another task for each connection, also one that it cannot reach. So there, further attempts start
/// while the first one waits, and the first connection is used, as in RFC 8305. Thread-safe.
/// </summary>
/// <param name="open">Makes one attempt.</param>
internal sealed class TaskConnector(TimeProvider time, Func<DnsEndPoint, CancellationToken, Task<Stream>> open)
{
    /// <summary>The time after which an address counts as unreachable.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private const int MaxAttempts = 20;
    private static readonly TimeSpan AttemptDelay = Timeout / MaxAttempts;

    // An open connection can carry a long stream, so it survives a longer interruption than a new one.
    private static readonly TimeSpan LostTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Opens one TCP connection.</summary>
    public static async Task<Stream> OpenAsync(DnsEndPoint address, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(address, cancellationToken);
            return new MonitoredTcpStream(socket, LostTimeout);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Connects to a task or a balancer. The caller cancels the call after <see cref="Timeout"/>.</summary>
    public async Task<Stream> ConnectAsync(DnsEndPoint address, bool isBalancer, CancellationToken cancellationToken)
    {
        if (!isBalancer)
        {
            return await open(address, cancellationToken);
        }

        using var others = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        List<Task<Stream>> attempts = [];
        do
        {
            attempts.Add(open(address, others.Token));
            await Task.WhenAny([.. attempts, Task.Delay(AttemptDelay, time, others.Token)]);
        } while (attempts.Count < MaxAttempts && !others.IsCancellationRequested && !attempts.Exists(static a => a.IsCompleted));

        Task<Stream> first = await Task.WhenAny(attempts);
        await others.CancelAsync();
        foreach (Task<Stream> other in attempts.Where(a => a != first))
        {
            await ((Task)other).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (other.IsCompletedSuccessfully)
            {
                await (await other).DisposeAsync();
            }
        }

        return await first;
    }
}
