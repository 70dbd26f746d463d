// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>
/// Reads the list of tests to skip from the file named by <c>SWARM_LEFT_OUT</c>. See <c>tests/not-under-wine.txt</c> for the format.
/// </summary>
internal static class TestSkipList
{
    private static readonly Dictionary<string, string> Reasons = Read(Environment.GetEnvironmentVariable("SWARM_LEFT_OUT"));

    /// <summary>Returns the reason to skip a test, or null if it should run.</summary>
    public static string? FindReason(Type type, string method) =>
        Reasons.GetValueOrDefault($"{type.FullName}.{method}") ?? Reasons.GetValueOrDefault(type.FullName!);

    private static Dictionary<string, string> Read(string? file)
    {
        var reasons = new Dictionary<string, string>(StringComparer.Ordinal);
        string reason = "";
        foreach (string line in file is null ? [] : File.ReadLines(Path.Combine(TestMachine.Repository, file)))
        {
            if (line.StartsWith(' '))
            {
                reasons.Add(line.Trim(), reason);
            }
            else if (line is [not '#', ..])
            {
                reason = line;
            }
        }

        return reasons;
    }
}
