// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Swarm.Core.Internal;
using Swarm.Networking;
using Swarm.Networking.Netlink;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Networking;

/// <summary>Runs checks in a task's network namespace. Thread-safe.</summary>
internal sealed class NetworkProbe : IDisposable
{
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(2);
    private readonly Func<NetworkCheck, NetworkCheckResult> _checkNode;
    private readonly NetworkNamespace _task;
    private readonly NameLookup _names;

    /// <summary>Opens the namespace.</summary>
    /// <param name="place">The task's namespace.</param>
    /// <param name="checkNode">Checks the node itself.</param>
    /// <exception cref="NetlinkException">The namespace does not exist.</exception>
    public NetworkProbe(TaskNamespace place, Func<NetworkCheck, NetworkCheckResult> checkNode)
    {
        _checkNode = checkNode;
        _task = NetworkNamespace.Open(place.Path);
        _names = new NameLookup(_task, File.ReadLines(place.ResolvConf));
    }

    /// <summary>Runs a check, reporting any failure in the result.</summary>
    public async Task<NetworkCheckResult> RunAsync(NetworkCheck check, CancellationToken stop)
    {
        try
        {
            return check.Kind switch
            {
                NetworkCheckKind.Name => new NetworkCheckResult(check, string.Join(',', await _names.FindAsync(check.Target, stop)), ""),
                NetworkCheckKind.Address => await MeasureAsync(check, IPAddress.Parse(check.Target), stop),
                NetworkCheckKind.Connection => await ConnectAsync(check, _task, IPEndPoint.Parse(check.Target), stop),
                NetworkCheckKind.Port => await ConnectAsync(
                    check,
                    null,
                    new IPEndPoint(IPAddress.Loopback, int.Parse(check.Target, CultureInfo.InvariantCulture)),
                    stop
                ),
                _ => _checkNode(check),
            };
        }
        catch (Exception e) when (e is SocketException or NetlinkException or FormatException or ArgumentException)
        {
            return new NetworkCheckResult(check, "", e.Message);
        }
    }

    public void Dispose() => _task.Dispose();

    // If no namespace is given, connects from the node's namespace.
    private static async Task<NetworkCheckResult> ConnectAsync(
        NetworkCheck check,
        NetworkNamespace? place,
        IPEndPoint to,
        CancellationToken stop
    )
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(ResponseTimeout);
        using Socket socket = place is null ? Open() : place.Run(Open);
        try
        {
            await socket.ConnectAsync(to, limit.Token);
            return new NetworkCheckResult(check, "", "");
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            return new NetworkCheckResult(
                check,
                "",
                string.Create(CultureInfo.InvariantCulture, $"no response within {ResponseTimeout.TotalSeconds:0} s")
            );
        }

        Socket Open() => new(to.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
    }

    // Measuring blocks for up to 20 s, so keep it off the thread pool.
    private async Task<NetworkCheckResult> MeasureAsync(NetworkCheck check, IPAddress address, CancellationToken stop)
    {
        PacketPath path = await Task.Factory.StartNew(
            () => _task.Run(() => PacketPath.Measure(address)),
            stop,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
        string largest = path.LargestPacket.ToString(CultureInfo.InvariantCulture);
        if (path.LinkMtu == 0)
        {
            return new NetworkCheckResult(check, "", "the task has no route to it");
        }

        if (path.LargestPacket == 0)
        {
            return new NetworkCheckResult(check, "", "no response");
        }

        if (path.LargestPacket < path.LinkMtu)
        {
            return new NetworkCheckResult(check, largest, $"packets larger than {largest} bytes are dropped");
        }

        return new NetworkCheckResult(check, largest, "");
    }
}
