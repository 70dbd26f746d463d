// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace Load;

/// <summary>Finds free TCP ports on the loopback interface.</summary>
internal static class Loopback
{
    public static int FindPort()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return ((IPEndPoint)listener.LocalEndpoint).Port;
    }

    public static string FindAddress() => $"127.0.0.1:{FindPort()}";

    public static string[] FindAddresses(int count) => [.. Enumerable.Range(0, count).Select(static _ => FindAddress())];

    // These ports are below the ephemeral range, so outgoing connections cannot take them while a killed process restarts.
    public static string[] FindStableAddresses(int count)
    {
        HashSet<int> used = [.. IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Select(listener => listener.Port)];
        return
        [
            .. Enumerable
                .Range(10_000 + (Environment.ProcessId % 95 * 20), 100)
                .Except(used)
                .Take(count)
                .Select(port => $"127.0.0.1:{port}"),
        ];
    }
}
