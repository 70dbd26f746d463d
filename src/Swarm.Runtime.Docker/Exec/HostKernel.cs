// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Runtime.Versioning;
using Docker.DotNet.Models;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Docker.Exec;

/// <summary>
/// Fast paths for when this process shares a kernel with the container. Each verifies that it is targeting the right container.
/// </summary>
[SupportedOSPlatform("linux")]
internal static class HostKernel
{
    private const int SigKill = 9;

    /// <summary>Creates a TCP socket in a container's network namespace, or returns null if this process cannot enter it.</summary>
    public static Socket? TryCreateSocket(ContainerInspectResponse container, IPAddress address)
    {
        // Unlike a pid, the namespace's random file name cannot mean something else on this machine. The host network has no such name.
        string? path = container.NetworkSettings?.SandboxKey;
        if (!Environment.IsPrivilegedProcess || !File.Exists(path) || Path.GetFileName(path) == "default")
        {
            return null;
        }

        try
        {
            return NamespaceThread.RunIn(path, () => new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp));
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>Kills the process groups that are in an exec's session or have its marker. Returns false if it found none.</summary>
    public static bool TryKill(string containerId, long enginePid, string marker)
    {
        if (!Environment.IsPrivilegedProcess)
        {
            return false;
        }

        bool killed = false;
        foreach ((string process, string[] status) in ListProcesses(containerId))
        {
            try
            {
                bool belongs =
                    (ReadIds(status, "NSsid:") is [.., int session, > 0] && session == enginePid)
                    || File.ReadAllText($"{process}/environ").Contains(marker, StringComparison.Ordinal);

                // A group without an ID inside the container belongs to the runtime.
                killed |= belongs && ReadIds(status, "NSpgid:") is [> 1 and int id, .., > 1] && LibC.kill(-id, SigKill) == 0;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The process has exited.
            }
        }

        return killed;
    }

    /// <summary>Gets the container's own IDs for the process groups in an exec's session. This needs no privileges.</summary>
    public static IEnumerable<int> FindGroups(string containerId, long enginePid) =>
        ListProcesses(containerId)
            .Where(process => ReadIds(process.Status, "NSsid:") is [.., int session, > 0] && session == enginePid)
            .Select(static process => ReadIds(process.Status, "NSpgid:").LastOrDefault())
            .Where(static id => id > 1)
            .Distinct();

    private static List<(string Path, string[] Status)> ListProcesses(string containerId)
    {
        List<(string Path, string[] Status)> found = [];
        foreach (string process in Directory.GetDirectories("/proc").Where(static path => char.IsAsciiDigit(path[^1])))
        {
            try
            {
                if (File.ReadAllText($"{process}/cgroup").Contains(containerId, StringComparison.Ordinal))
                {
                    found.Add((process, File.ReadAllLines($"{process}/status")));
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The process has exited, or is hidden.
            }
        }

        return found;
    }

    // Gets an ID in each pid namespace, from ours to the container's. The engine's is the second to last.
    private static int[] ReadIds(string[] status, string field) =>
        [
            .. status
                .Where(line => line.StartsWith(field, StringComparison.Ordinal))
                .TakeLast(1)
                .SelectMany(static line => line.Split('\t').Skip(1))
                .Select(static id => int.Parse(id, CultureInfo.InvariantCulture)),
        ];
}
