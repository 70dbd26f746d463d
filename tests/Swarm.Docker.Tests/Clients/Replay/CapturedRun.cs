// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text.RegularExpressions;

namespace Swarm.DockerClients.Tests.Replay;

/// <summary>One recorded client run. The header of Capture/runs.txt describes the format and the flags.</summary>
/// <param name="Id">The run number, for example <c>019</c>.</param>
/// <param name="Flags">The flags, for example <c>interrupt</c> or <c>until=092</c>.</param>
/// <param name="Node">The machine number.</param>
/// <param name="Command">The shell command.</param>
/// <param name="Input">Standard input, without a trailing newline.</param>
/// <param name="Output">Standard output.</param>
/// <param name="Error">Standard error.</param>
internal sealed partial record CapturedRun(
    string Id,
    IReadOnlyList<string> Flags,
    int Node,
    string Command,
    string Input,
    string Output,
    string Error,
    int ExitCode
)
{
    /// <summary>Gets whether the output may have more lines than were recorded.</summary>
    public bool IsPartial => Has("cut") || Has("interrupt") || Find("until") is not null;

    /// <summary>Gets whether the run exits by itself and changes nothing, which makes it safe to retry.</summary>
    public bool OnlyReads => !Has("interrupt") && Find("until") is null && ReadingCommand().IsMatch(Command);

    /// <summary>Parses the runs in a file, in order.</summary>
    public static IReadOnlyList<CapturedRun> ReadAll(string text) =>
        [.. Header().Matches(text).Select(match => Parse(match, text[(match.Index + match.Length)..End(text, match)]))];

    /// <summary>Gets whether the run has a flag without a value.</summary>
    public bool Has(string flag) => Flags.Contains(flag);

    /// <summary>Gets the value of a flag. Returns null if the run does not have it.</summary>
    public string? Find(string flag) => Flags.FirstOrDefault(f => f.StartsWith(flag + "=", StringComparison.Ordinal))?[(flag.Length + 1)..];

    private static int End(string text, Match match) => match.NextMatch() is { Success: true } next ? next.Index : text.Length;

    private static CapturedRun Parse(Match header, string block)
    {
        string[] lines = block.Split('\n');
        return new CapturedRun(
            header.Groups["id"].Value,
            header.Groups["flags"].Value.Split(' ', StringSplitOptions.RemoveEmptyEntries),
            header.Groups["node"].Value[0] - '0',
            Texts('$').Trim(),
            Texts('<').TrimEnd('\n'),
            Texts('|'),
            Texts('!'),
            int.TryParse(Texts('='), CultureInfo.InvariantCulture, out int code) ? code : 0
        );

        // The first character identifies the kind of line. A space follows, unless the line is empty.
        string Texts(char kind) =>
            string.Concat(lines.Where(l => l.StartsWith(kind)).Select(static l => (l.Length > 2 ? l[2..] : "") + "\n"));
    }

    [GeneratedRegex(@"^(docker (\w+ )?(inspect|ls|logs|ps|services|info|version)\b|curl (?!.* -X))")]
    private static partial Regex ReadingCommand();

    [GeneratedRegex(@"^#(?<id>\d{3}) node(?<node>\d)(?<flags>.*)\n", RegexOptions.Multiline)]
    private static partial Regex Header();
}
