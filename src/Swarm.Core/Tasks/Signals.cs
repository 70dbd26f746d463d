// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;

namespace Swarm.Core.Internal;

/// <summary>The Linux signals. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class Signals
{
    private const int FirstRealTime = 34;
    private const int MaxNumber = 64;

    // In order of their numbers, from 1.
    private static readonly string[] Names = (
        "HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT "
        + "CHLD CONT STOP TSTP TTIN TTOU URG XCPU XFSZ VTALRM PROF WINCH IO PWR SYS"
    ).Split(' ');

    /// <summary>Gets the number for a number or a name, with or without the SIG prefix. Returns null if there is no such signal.</summary>
    public static int? GetNumber(string signal)
    {
        string name = signal.ToUpperInvariant();
        name = name.StartsWith("SIG", StringComparison.Ordinal) ? name[3..] : name;
        int? number = name switch
        {
            "IOT" => GetNumber("ABRT"),
            "CLD" => GetNumber("CHLD"),
            "POLL" => GetNumber("IO"),
            "RTMIN" => FirstRealTime,
            "RTMAX" => MaxNumber,
            _ when name.StartsWith("RTMIN+", StringComparison.Ordinal) => FirstRealTime + Parse(name[6..]),
            _ when name.StartsWith("RTMAX-", StringComparison.Ordinal) && Parse(name[6..]) <= MaxNumber - FirstRealTime => MaxNumber
                - Parse(name[6..]),
            _ => Parse(signal) ?? Array.IndexOf(Names, name) + 1,
        };
        return number is >= 1 and <= MaxNumber ? number : null;
    }

    private static int? Parse(string text) =>
        byte.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out byte number) ? number : null;
}
