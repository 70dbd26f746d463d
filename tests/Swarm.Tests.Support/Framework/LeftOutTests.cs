// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>
/// Reads the tests that a script leaves out. The variable <c>SWARM_LEFT_OUT</c> names a file such as <c>tests/not-under-wine.txt</c>, which
/// describes the format.
/// </summary>
internal static class LeftOutTests
{
    private static readonly Dictionary<string, string> Reasons = Read(Environment.GetEnvironmentVariable("SWARM_LEFT_OUT"));

    /// <summary>Gets why a test is left out. Null if it must run.</summary>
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
