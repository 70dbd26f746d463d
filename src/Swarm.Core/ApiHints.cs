// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;

namespace Swarm.Core;

/// <summary>Adapts the libraries' messages for operators, who run commands and write no code.</summary>
public static partial class ApiHints
{
    /// <summary>Removes the C# names from a message such as "Set --state-dir (in C#: SwarmNodeOptions.StateDirectory)".</summary>
    public static string Remove(string message) => Hint().Replace(message, "");

    [GeneratedRegex(@" \(in C#: [^)]*\)|, in C#: [\w.]+")]
    private static partial Regex Hint();
}
