// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Netlink;
using Swarm.Networking.Overlays;

namespace Swarm.Samples.Net;

/// <summary>Uses a temporary network namespace to test for overlay network support, and suggests fixes for any problems.</summary>
internal static class Doctor
{
    private const int TunnelPort = 4789;

    /// <summary>Runs the checks and prints the results.</summary>
    /// <returns>Whether overlay networks work on this machine, even if optional features are missing.</returns>
    public static bool Examine(TextWriter output)
    {
        bool isFine = true;
        void Check(string what, bool isNeeded, string? wrong)
        {
            isFine &= wrong is null || !isNeeded;
            string problem = isNeeded ? "MISSING" : "without";
            output.WriteLine(wrong is null ? $"ok      {what}" : $"{problem} {what}: {wrong}");
        }

        Check(
            "network namespaces",
            true,
            Try(static () => NetworkNamespace.Create().Dispose(), "run it as root, or with CAP_SYS_ADMIN and CAP_NET_ADMIN")
        );
        if (!isFine)
        {
            return false;
        }

        Check("VXLAN", true, Try(NetworkingCapabilities.VerifyVxlan, "this kernel has no module vxlan"));
        Check("bridges", true, Try(NetworkingCapabilities.VerifyBridge, "this kernel has no module bridge"));
        Check("pairs of links", true, Try(NetworkingCapabilities.VerifyVeth, "this kernel has no module veth"));

        NetworkingCapabilities found = NetworkingCapabilities.Probe();
        Check("packet filter", true, found.Balancer is null ? "install nftables or iptables: apt-get install nftables iptables" : null);
        Check(
            "IPVS",
            false,
            found.Ipvs == IpvsSupport.Available
                ? null
                : $"this kernel has no module ip_vs. {found.Balancer} is used instead, and direct return is not available"
        );
        Check("encryption", false, Try(NetworkingCapabilities.VerifyIpsec, "this kernel has no module esp4, or lacks its ciphers"));
        Check(
            $"UDP port {TunnelPort}",
            true,
            Try(
                static () =>
                {
                    using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
                    socket.Bind(new IPEndPoint(IPAddress.Any, TunnelPort));
                },
                "another program or another tunnel uses this port. If the tunnel belongs to another owner, set a different tunnelPort"
            )
        );
        return isFine;
    }

    private static string? Try(Action work, string advice)
    {
        try
        {
            work();
            return null;
        }
        catch (Exception e) when (e is NetlinkException or SocketException)
        {
            return $"{advice} ({e.Message})";
        }
    }
}
