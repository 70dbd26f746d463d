// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Runtime.Versioning;
using System.Text;

namespace Swarm.Unix.Internal;

/// <summary>
/// The file descriptor store of systemd; see sd_notify(3) and sd_listen_fds(3). The unit needs <c>FileDescriptorStoreMax</c>. systemd keeps the
/// sockets during a restart and after a crash, and closes them when the service is stopped.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[SupportedOSPlatform("linux")]
public sealed class SystemdSocketStore : ISocketStore
{
    private const int FirstDescriptor = 3;
    private const string Prefix = "listener-";

    // It is static, so that no finalizer closes a socket before the process ends.
    private static readonly Dictionary<string, Socket> Sockets = new(StringComparer.Ordinal);

    private readonly UnixDomainSocketEndPoint _systemd;

    private SystemdSocketStore(string path) => _systemd = new UnixDomainSocketEndPoint(path[0] == '@' ? '\0' + path[1..] : path);

    /// <summary>Takes the sockets of the previous process. Call it once, before this process starts another one.</summary>
    /// <param name="addresses">The addresses that this process uses. The sockets of all other addresses are closed.</param>
    /// <returns>The store. Null if systemd has not started this process.</returns>
    public static SystemdSocketStore? Open(IReadOnlyCollection<IPEndPoint> addresses)
    {
        if (Environment.GetEnvironmentVariable("NOTIFY_SOCKET") is not (['/' or '@', ..] and var path))
        {
            return null;
        }

#pragma warning disable RS0030 // This is an I/O adapter: systemd names the real process.
        bool areOurs = Environment.GetEnvironmentVariable("LISTEN_PID") == Environment.ProcessId.ToString(CultureInfo.InvariantCulture);
#pragma warning restore RS0030
        string[] names = areOurs ? (Environment.GetEnvironmentVariable("LISTEN_FDNAMES") ?? "").Split(':') : [];
        foreach ((int index, string name) in names.Index().Where(static n => n.Item.StartsWith(Prefix, StringComparison.Ordinal)))
        {
            var handle = new SafeSocketHandle(FirstDescriptor + index, ownsHandle: true);
            if (addresses.Any(address => GetName(address) == name))
            {
                // A child process with this socket would keep the port open after the service was stopped.
                _ = LibC.fcntl(handle, LibC.F_SETFD, LibC.FD_CLOEXEC);
                Sockets[name] = new Socket(handle);
            }
            else
            {
                // This frees the port at once. systemd notices it, and closes its copy.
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

    // A colon separates the names.
    private static string GetName(IPEndPoint address) => Prefix + address.ToString().Replace(':', '_');
}
