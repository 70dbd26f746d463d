// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.Core;

/// <summary>Validates stop signals against the Linux signal names.</summary>
internal static class Signals
{
    private const int MaxNumber = 64;

    private static readonly HashSet<string> _names = new(StringComparer.OrdinalIgnoreCase)
    {
        "ABRT",
        "ALRM",
        "BUS",
        "CHLD",
        "CLD",
        "CONT",
        "FPE",
        "HUP",
        "ILL",
        "INT",
        "IO",
        "IOT",
        "KILL",
        "PIPE",
        "POLL",
        "PROF",
        "PWR",
        "QUIT",
        "SEGV",
        "STKFLT",
        "STOP",
        "SYS",
        "TERM",
        "TRAP",
        "TSTP",
        "TTIN",
        "TTOU",
        "URG",
        "USR1",
        "USR2",
        "VTALRM",
        "WINCH",
        "XCPU",
        "XFSZ",
        "RTMIN",
        "RTMAX",
    };

    /// <summary>Rejects an unknown signal.</summary>
    /// <param name="signal">A signal number, a name with or without the SIG prefix, or an empty string for the default.</param>
    /// <param name="what">The spec name to use in the error message.</param>
    public static void Validate(string signal, string what) =>
        SpecRules.StopSignal.Require(signal.Length == 0 || IsSignal(signal), what, signal);

    private static bool IsSignal(string signal)
    {
        if (int.TryParse(signal, NumberStyles.None, CultureInfo.InvariantCulture, out int number))
        {
            return number is >= 1 and <= MaxNumber;
        }

        string name = signal.StartsWith("SIG", StringComparison.OrdinalIgnoreCase) ? signal[3..] : signal;
        return _names.Contains(name) || IsRealTime(name, "RTMIN+", 30) || IsRealTime(name, "RTMAX-", 30);
    }

    private static bool IsRealTime(string name, string prefix, int max) =>
        name.StartsWith(prefix, StringComparison.OrdinalIgnoreCase)
        && int.TryParse(name.AsSpan(prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out int offset)
        && offset <= max;
}
