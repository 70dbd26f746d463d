// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Netlink;
using Swarm.Networking.Overlays;

namespace Swarm.Agent.Networking;

/// <summary>
/// Checks whether tasks of the machine can join networks. The machine is the network namespace of the thread that creates the object.
/// </summary>
internal sealed class HostSupport : IDisposable
{
    private const int NotPermitted = 1;
    private readonly Socket[] _names;

    private HostSupport(HostNetworking? networking, FormerNetworks? former, string problem, params Socket[] names)
    {
        Networking = networking;
        Former = former;
        Problem = problem;
        _names = names;
    }

    /// <summary>Changes the kernel. Null if the machine does not support networks.</summary>
    public HostNetworking? Networking { get; }

    /// <summary>The networks that another node left in the kernel. Null if the machine does not support networks.</summary>
    public FormerNetworks? Former { get; }

    /// <summary>The missing part, and how to add it, in one line. Empty if the machine supports networks.</summary>
    public string Problem { get; }

    /// <summary>Checks the machine. Does not change it, but can load kernel modules.</summary>
    /// <param name="options">The options for the kernel.</param>
    /// <param name="owner">The owner of the node's objects in the kernel.</param>
    /// <param name="uplinks">The addresses for the links of the networks. Only one node on the machine can use them.</param>
    public static HostSupport Find(HostNetworkingOptions options, string owner, IPNetwork uplinks)
    {
        if (!OperatingSystem.IsLinux())
        {
            return Missing("networks need Linux.");
        }

        try
        {
            NetworkingCapabilities.VerifyVxlan();
        }
        catch (NetlinkException e)
        {
            return Missing(Explain(e, Environment.IsPrivilegedProcess));
        }

        // While a node runs, no other node removes its networks, even if that node has the range.
        Socket own = CreateName();
        _ = TryHold(own, owner);
        Socket range = CreateName();
        if (!TryHold(range, uplinks.ToString()))
        {
            range.Dispose();
            return Missing(
                "another node on this machine already connects tasks to networks. One such node is sufficient: start the others with "
                    + "'swarmd --networks off'. In your own program, a second such node needs another value of NodeNetworksOptions.Uplinks, and a "
                    + "cluster with another data path port.",
                own
            );
        }

        try
        {
            return new HostSupport(new HostNetworking(options), new FormerNetworks(owner, uplinks), "", own, range);
        }
        catch (Exception e) when (e is NotSupportedException or IOException)
        {
            range.Dispose();
            return Missing(e.Message.ReplaceLineEndings(" "), own);
        }
    }

    /// <summary>Creates a socket for <see cref="TryHold"/>, in the network namespace of this thread.</summary>
    internal static Socket CreateName() => new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);

    /// <summary>
    /// Holds a name until the socket is disposed. The kernel also releases it when the program ends. Each network namespace has its own names.
    /// </summary>
    /// <returns>False if another node holds the name.</returns>
    internal static bool TryHold(Socket socket, string name)
    {
        try
        {
            socket.Bind(new UnixDomainSocketEndPoint($"\0swarm-networks-{name}"));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    /// <summary>Gets the missing part of the machine, and how to add it.</summary>
    /// <param name="error">The error of the kernel for a new namespace or a new tunnel.</param>
    /// <param name="isRoot">Whether the program runs as root.</param>
    internal static string Explain(NetlinkException error, bool isRoot)
    {
        if (!isRoot)
        {
            return "the program does not run as root. Start it as root.";
        }

        if (error.Errno == NotPermitted)
        {
            return "the program has no permission to change networks. In a container, it needs the capabilities NET_ADMIN and SYS_ADMIN.";
        }

        return $"the kernel has no network namespaces or no VXLAN ({error.Message}). On most systems, 'modprobe vxlan' enables it.";
    }

    /// <summary>Allows another node on this machine to connect tasks. The owner of <see cref="Networking"/> disposes it before.</summary>
    public void Dispose() => Array.ForEach(_names, static n => n.Dispose());

    private static HostSupport Missing(string problem, params Socket[] names) => new(null, null, problem, names);
}
