// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.Runtime.Process;

/// <summary>Linux signal names and numbers.</summary>
internal static class StopSignal
{
    public const int Kill = 9;
    public const int Continue = 18;
    public const int Terminate = 15;

    private const int MinRealTime = 34;
    private const int MaxRealTime = 64;

    // Ordered by signal number, starting at 1.
    private static readonly string[] Names =
    [
        "HUP",
        "INT",
        "QUIT",
        "ILL",
        "TRAP",
        "ABRT",
        "BUS",
        "FPE",
        "KILL",
        "USR1",
        "SEGV",
        "USR2",
        "PIPE",
        "ALRM",
        "TERM",
        "STKFLT",
        "CHLD",
        "CONT",
        "STOP",
        "TSTP",
        "TTIN",
        "TTOU",
        "URG",
        "XCPU",
        "XFSZ",
        "VTALRM",
        "PROF",
        "WINCH",
        "IO",
        "PWR",
        "SYS",
    ];

    /// <summary>Parses a signal such as "SIGTERM", "term", "15" or "SIGRTMIN+3". An empty string means SIGTERM.</summary>
    /// <exception cref="TaskControllerException">The signal does not exist.</exception>
    public static int Parse(string text)
    {
        if (text.Length == 0)
        {
            return Terminate;
        }

        if (int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number))
        {
            return number is >= 1 and <= MaxRealTime and not (32 or 33) ? number : throw Unknown(text);
        }

        string name = text.ToUpperInvariant();
        name = name.StartsWith("SIG", StringComparison.Ordinal) ? name[3..] : name;
        int index = Array.IndexOf(Names, name);
        return index >= 0 ? index + 1 : RealTime(name) ?? throw Unknown(text);
    }

    /// <summary>Gets the name of a signal, for example "SIGKILL".</summary>
    public static string NameOf(int signal) => signal >= 1 && signal <= Names.Length ? $"SIG{Names[signal - 1]}" : $"signal {signal}";

    private static int? RealTime(string name)
    {
        (int start, int sign, string rest) = name switch
        {
            ['R', 'T', 'M', 'I', 'N', .. string more] => (MinRealTime, '+', more),
            ['R', 'T', 'M', 'A', 'X', .. string more] => (MaxRealTime, '-', more),
            _ => (0, ' ', "?"),
        };
        if (rest.Length == 0)
        {
            return start;
        }

        if (rest[0] != sign || !int.TryParse(rest.AsSpan(1), NumberStyles.None, CultureInfo.InvariantCulture, out int offset))
        {
            return null;
        }

        int signal = sign == '+' ? start + offset : start - offset;
        return signal is >= MinRealTime and <= MaxRealTime ? signal : null;
    }

    private static TaskControllerException Unknown(string text) =>
        new($"unknown stop signal: {text}. Use a name such as SIGTERM, or a number.");
}
