// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Swarm.Core;
using Swarm.Runtime.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>Connects to a task's port. On the host network, it refuses listeners that belong to anyone else. Not thread-safe.</summary>
/// <param name="known">The task's listeners that earlier connections have found, by port. Finding one reads all of the task's sockets.</param>
internal sealed class LoopbackConnector(
    TaskRecord record,
    TaskProcesses processes,
    TaskNamespace? network,
    int port,
    ConcurrentDictionary<int, string[]> known
)
{
    private readonly HashSet<string> _taskSockets = new(known.GetValueOrDefault(port) ?? [], StringComparer.Ordinal);

    public async Task<TaskConnection> ConnectAsync(CancellationToken cancellationToken) =>
        await TryConnectAsync(IPAddress.Loopback, cancellationToken)
        ?? await TryConnectAsync(IPAddress.IPv6Loopback, cancellationToken)
        ?? throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"task {record.TaskId} is not listening on port {port}");

    private async Task<TaskConnection?> TryConnectAsync(IPAddress address, CancellationToken cancellationToken)
    {
        if (network is null && !(FindListeners(address) is { Count: > 0 } listeners && await OwnsAllAsync(listeners)))
        {
            return null;
        }

        Socket? socket = null;
        try
        {
            socket = network is null ? Create() : NamespaceThread.RunIn(network.Path, Create);
            await socket.ConnectAsync(address, port, cancellationToken);

            // Another process may have taken over the port since the first check.
            if (network is null && !await OwnsAllAsync(FindListeners(address)))
            {
                return null;
            }

            var connection = new SocketTaskConnection(new NetworkStream(socket, ownsSocket: true));
            socket = null;
            return connection;
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionRefused || address.Equals(IPAddress.IPv6Loopback))
        {
            return null;
        }
        catch (SocketException e)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, $"cannot connect to port {port} of task {record.TaskId}: {e.Message}", e);
        }
        finally
        {
            socket?.Dispose();
        }

        Socket Create() => new(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    }

    // Finds every listener that could accept a connection to the address. The columns are described in proc_net(5).
    private List<Listener> FindListeners(IPAddress target)
    {
        const string listening = "0A";
        string suffix = string.Create(CultureInfo.InvariantCulture, $":{port:X4}");

        // The kernel lists listeners first, so the connections need not be read.
        return
        [
            .. new[] { "/proc/net/tcp", "/proc/net/tcp6" }
                .Where(File.Exists)
                .SelectMany(static table =>
                    File.ReadLines(table)
                        .Skip(1)
                        .Select(static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
                        .TakeWhile(static row => row[3] == listening)
                )
                .Where(row => row[1].EndsWith(suffix, StringComparison.Ordinal) && Accepts(row[1][..^suffix.Length], target))
                .Select(static row => new Listener(uint.Parse(row[7], CultureInfo.InvariantCulture), $"socket:[{row[9]}]")),
        ];
    }

    private static bool Accepts(string hexAddress, IPAddress target)
    {
        // The address is printed as little-endian 32-bit words.
        var bound = new IPAddress(Convert.FromHexString(hexAddress).Chunk(4).SelectMany(static word => Enumerable.Reverse(word)).ToArray());
        bound = bound.IsIPv4MappedToIPv6 ? bound.MapToIPv4() : bound;
        return bound.Equals(target)
            || bound.Equals(IPAddress.IPv6Any)
            || (bound.Equals(IPAddress.Any) && target.Equals(IPAddress.Loopback));
    }

    private async Task<bool> OwnsAllAsync(List<Listener> listeners)
    {
        if (!listeners.TrueForAll(BelongsToTask))
        {
            (await processes.FindAsync(record)).ForEach(AddSockets);
            known[port] = [.. listeners.Select(static listener => listener.Link).Where(_taskSockets.Contains)];
        }

        return listeners.TrueForAll(BelongsToTask);
    }

    private bool BelongsToTask(Listener listener) =>
        _taskSockets.Contains(listener.Link)
        || record.ServiceUser == new ServiceUser(listener.User, ServiceUser.GetTaskUserName(record.TaskId));

    private void AddSockets(ProcessEntry process)
    {
        try
        {
            string[] descriptors = Directory.GetFileSystemEntries(string.Create(CultureInfo.InvariantCulture, $"/proc/{process.Pid}/fd"));
            _taskSockets.UnionWith(descriptors.Select(static path => new FileInfo(path).LinkTarget).OfType<string>());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The process has exited or hides its descriptors, so its listeners count as foreign.
        }
    }

    private readonly record struct Listener(uint User, string Link);
}
