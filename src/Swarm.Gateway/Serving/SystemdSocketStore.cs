// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Runtime.Versioning;
using System.Text;
using Swarm.Unix.Internal;

namespace Swarm.Gateway.Serving;

/// <summary>
/// A socket store backed by the systemd file descriptor store; see sd_notify(3) and sd_listen_fds(3). The unit must set
/// <c>FileDescriptorStoreMax</c>. Sockets stay open across restarts and crashes, and are closed when the service is stopped.
/// </summary>
[SupportedOSPlatform("linux")]
internal sealed class SystemdSocketStore : ISocketStore
{
    private const int FirstDescriptor = 3;
    private const string Prefix = "listener-";

    // Static so that the sockets are never finalized while the process is running.
    private static readonly Dictionary<string, Socket> Sockets = new(StringComparer.Ordinal);

    private readonly UnixDomainSocketEndPoint _systemd;

    private SystemdSocketStore(string path) => _systemd = new UnixDomainSocketEndPoint(path[0] == '@' ? '\0' + path[1..] : path);

    /// <summary>Takes over the sockets stored by the previous process. Call this once, before starting any child process.</summary>
    /// <param name="addresses">The addresses this process listens on. Stored sockets for other addresses are closed.</param>
    /// <returns>The store, or null if this process was not started by systemd.</returns>
    public static SystemdSocketStore? Open(IReadOnlyCollection<IPEndPoint> addresses)
    {
        if (Environment.GetEnvironmentVariable("NOTIFY_SOCKET") is not (['/' or '@', ..] and var path))
        {
            return null;
        }

        bool areOurs = Environment.GetEnvironmentVariable("LISTEN_PID") == Environment.ProcessId.ToString(CultureInfo.InvariantCulture);
        string[] names = areOurs ? (Environment.GetEnvironmentVariable("LISTEN_FDNAMES") ?? "").Split(':') : [];
        foreach ((int index, string name) in names.Index().Where(static n => n.Item.StartsWith(Prefix, StringComparison.Ordinal)))
        {
            var handle = new SafeSocketHandle(FirstDescriptor + index, ownsHandle: true);
            if (addresses.Any(address => GetName(address) == name))
            {
                // A child process that inherited this socket would keep the port open after the service stops.
                _ = LibC.fcntl(handle, LibC.F_SETFD, LibC.FD_CLOEXEC);
                Sockets[name] = new Socket(handle);
            }
            else
            {
                // Release the port immediately. systemd detects the shutdown and closes its copy.
                _ = LibC.shutdown(handle, LibC.SHUT_RDWR);
                handle.Dispose();
            }
        }

        return new SystemdSocketStore(path);
    }

    /// <inheritdoc/>
    public Socket? Find(IPEndPoint address) => Sockets.GetValueOrDefault(GetName(address));

    /// <inheritdoc/>
    public void Add(IPEndPoint address, Socket socket)
    {
        using var channel = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        try
        {
            channel.Connect(_systemd);
        }
        catch (SocketException e)
        {
            throw new IOException($"cannot reach systemd at {_systemd}: {e.Message}", e);
        }

        LibC.SendDescriptor(channel.SafeHandle, Encoding.ASCII.GetBytes($"FDSTORE=1\nFDNAME={GetName(address)}"), (int)socket.Handle);
        Sockets[GetName(address)] = socket;
    }

    // Names cannot contain colons, because LISTEN_FDNAMES is colon-separated.
    private static string GetName(IPEndPoint address) => Prefix + address.ToString().Replace(':', '_');
}
