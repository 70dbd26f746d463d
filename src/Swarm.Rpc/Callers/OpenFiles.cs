// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;

namespace Swarm.Rpc.Internal;

/// <summary>
/// Divides the files that this process may open among its listeners. Each connection is a file. Without free files, a manager cannot write
/// its log, and .NET cannot start a thread. So all listeners that strangers reach get at most three quarters together. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class OpenFiles
{
    private const string LinuxLimits = "/proc/self/limits";
    private const string LinuxName = "Max open files";

    // The limit of macOS, and the assumption if the limit of Linux cannot be read.
    private const int UsualLimit = 10_240;

    /// <summary>Gets the number of files that this process may open.</summary>
    internal static int Limit { get; } = ReadLimit();

    /// <summary>Gets the maximum number of clients of a gateway. It can have the same number of connections to tasks.</summary>
    public static int ForGateway => Limit / 4;

    /// <summary>Gets the maximum number of connections of each other listener that strangers reach.</summary>
    public static int ForListener => Math.Clamp(Limit / 32, 8, 2048);

    /// <summary>Gets the maximum number of connections of callers with a certificate of the cluster.</summary>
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
            return int.TryParse(soft, NumberStyles.None, CultureInfo.InvariantCulture, out int limit) ? limit : UsualLimit;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return UsualLimit;
        }
    }
}
