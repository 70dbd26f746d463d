// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Swarm.Networking;
using Swarm.Networking.Internal;

namespace Swarm.Agent.Networking;

/// <summary>Resolves names using a task's DNS servers. Thread-safe.</summary>
internal sealed class NameLookup
{
    private const int DnsPort = 53;
    private const int MaxAttempts = 2;
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(2);
    private readonly NetworkNamespace _task;
    private readonly IPEndPoint[] _servers;

    /// <summary>Reads the list of DNS servers.</summary>
    /// <param name="task">The task's network namespace, which the caller must dispose.</param>
    /// <param name="resolvConf">The lines of the task's <c>resolv.conf</c>.</param>
    public NameLookup(NetworkNamespace task, IEnumerable<string> resolvConf)
    {
        _task = task;
        _servers =
        [
            .. resolvConf
                .Select(static l => l.Split(' ', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
                .Where(static w => w is ["nameserver", _, ..] && IPAddress.TryParse(w[1], out _))
                .Select(static w => new IPEndPoint(IPAddress.Parse(w[1]), DnsPort)),
        ];
    }

    /// <summary>Resolves a name to its IPv4 addresses, falling back to IPv6 if there are none.</summary>
    /// <param name="stop">Cancels the lookup.</param>
    /// <returns>The addresses, or an empty list if there are none.</returns>
    /// <exception cref="SocketException">No DNS server responded.</exception>
    /// <exception cref="ArgumentException">The name is not valid.</exception>
    public async Task<IReadOnlyList<IPAddress>> FindAsync(string name, CancellationToken stop)
    {
        IReadOnlyList<IPAddress> found = await QueryAsync(name, AddressFamily.InterNetwork, stop);
        return found.Count > 0 ? found : await QueryAsync(name, AddressFamily.InterNetworkV6, stop);
    }

    private async Task<IReadOnlyList<IPAddress>> QueryAsync(string name, AddressFamily family, CancellationToken stop)
    {
        byte[] query = DnsQuery.Create(name, family, (ushort)RandomNumberGenerator.GetInt32(ushort.MaxValue + 1));
        byte[] response = new byte[DnsQuery.MaxResponseBytes];
        for (int i = 0; i < MaxAttempts; i++)
        {
            foreach (IPEndPoint server in _servers)
            {
                using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
                limit.CancelAfter(ResponseTimeout);
                using Socket socket = _task.Run(() => new Socket(server.AddressFamily, SocketType.Dgram, ProtocolType.Udp));
                try
                {
                    await socket.ConnectAsync(server, limit.Token);
                    await socket.SendAsync(query, limit.Token);
                    int length = await socket.ReceiveAsync(response, limit.Token);
                    if (DnsQuery.TryReadAddresses(query, response.AsSpan(0, length), out List<IPAddress> addresses))
                    {
                        return addresses;
                    }
                }
                catch (Exception e) when (e is SocketException || (e is OperationCanceledException && !stop.IsCancellationRequested))
                {
                    // No response; try the next server.
                }
            }
        }

        throw new SocketException((int)SocketError.TimedOut, "the task's DNS server is not responding");
    }
}
