// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;

namespace Swarm.Rpc.Internal;

/// <summary>
/// Divides the process's file descriptors among its listeners. Each connection uses one, and if they run out, a manager cannot write its
/// log and .NET cannot start threads. Listeners open to unauthenticated peers therefore share at most three quarters of the limit.
/// Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class FileDescriptorBudget
{
    private const string LinuxLimits = "/proc/self/limits";
    private const string LinuxName = "Max open files";

    // The macOS limit, also used as a fallback if the Linux limit cannot be read.
    private const int DefaultLimit = 10_240;

    /// <summary>Gets the process's open file limit.</summary>
    internal static int Limit { get; } = ReadLimit();

    /// <summary>Gets the maximum number of client connections to a gateway, which can open as many again to tasks.</summary>
    public static int ForGateway => Limit / 4;

    /// <summary>Gets the connection limit for any other listener open to unauthenticated peers.</summary>
    public static int ForListener => Math.Clamp(Limit / 32, 8, 2048);

    /// <summary>Gets the connection limit for callers with a cluster certificate.</summary>
    public static int ForNodes => Limit / 4 * 3;

    private static int ReadLimit()
    {
        if (OperatingSystem.IsWindows())
        {
            return int.MaxValue;
        }

        try
        {
            string? line = File.ReadLines(LinuxLimits).FirstOrDefault(static l => l.StartsWith(LinuxName, StringComparison.Ordinal));
            string? soft = line?[LinuxName.Length..].Split(' ', StringSplitOptions.RemoveEmptyEntries).FirstOrDefault();
            return int.TryParse(soft, NumberStyles.None, CultureInfo.InvariantCulture, out int limit) ? limit : DefaultLimit;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return DefaultLimit;
        }
    }
}
